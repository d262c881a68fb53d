import Foundation
import HTTPServer
import JSON
import Testing

@testable import API
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A fleet moves nothing to or from a shard of an earlier release.
@Suite struct OutdatedShardTests {
    private let node: MoveFixture
    private let fleet: TestFleet

    init() async throws {
        node = try await MoveFixture()
        fleet = node.fleet
        try await node.store("kept")
        try await fleet.move("org/eu", to: "s2")
    }

    @Test(arguments: ["s2", "s3"], [false, true])
    func `no move begins with an outdated party`(party: String, isDryRun: Bool) async throws {
        let body = "{'pattern':'org/eu','to':'s3','dry_run':\(isDryRun)}"
        fleet.setOutdated(party)
        #expect(try await node.expect(409, "POST /fleet/v1/moves", body).text.contains("shard '\(party)' is below"))
        fleet.setOutdated(party, false)
        try await node.expect(isDryRun ? 200 : 202, "POST /fleet/v1/moves", body)
    }

    @Test func `a move aborts if its silent target turns out to be outdated`() async throws {
        let before = try await node.export(of: "s2")
        var mover = TestMover(fleet)
        fleet.setOutdated("s3")
        fleet.stop("s3")
        try await mover.begin("org/eu", to: "s3")
        fleet.start("s3")
        let move = try await mover.finish()
        expectSame(move.state, .aborted)
        #expect(move.problems.joined().contains("shard 's3' is below"))
        expectSame(try await node.export(of: "s2"), before)
        try node.expectEmpty("s3")
    }

    @Test func `a step of a move is refused unless it names its sender`() async throws {
        let state = try #require(fleet["s1"].service.fleet())
        let plan = try state.plan(moving: Subtree(pattern: "us"), to: "s3", number: 2)
        let call = MoveCommandCall(.moveStep(MoveStepCommand(plan.number, .join(plan, state.map))))
        let path = ShardCalls.pathPrefix + MoveCommandCall.name
        let request = ShardRequest(
            method: "POST", target: path, headers: [], body: try Wire.encode(call), isRepeatable: true)
        let sealed = try fleet["s1"].operations.sealed(request, for: "s3", as: .fleet, state)
        let named = try #require(sealed.headers.first { $0.name == ShardEnvelope.header }?.value)
        var envelope = try Wire.decode(ShardEnvelope.self, from: Array(#require(Data(base64Encoded: named))))
        envelope.sender = nil
        let unnamed = Data(try Wire.encode(envelope)).base64EncodedString()
        for (text, status) in [(unnamed, 409), (named, 200)] {
            let proof = ShardEnvelope.proof(method: "POST", target: path, envelope: text, state)
            let headers = [(ShardEnvelope.header, text), (ShardEnvelope.proofHeader, hexadecimal(proof))]
            expectSame(await fleet["s3"].send("POST", path, headers: headers, bytes: request.body).status, status)
            expectSame(fleet["s3"].service.fleet()?.move?.number, status == 200 ? plan.number : nil)
        }
    }
}
