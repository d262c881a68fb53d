import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// The writes that accept an id prefix.
enum PrefixWrite: CaseIterable {
    case update, delete, promote, correct, revert, erase, correctTool, replacingTool, forgetTool, promoteTool

    static let prefix = "0badcafe"
    static let firstID = prefix + "-0000-4000-8000-000000000001"
    static let newerID = prefix + "-1111-4000-8000-000000000001"

    static func store(_ id: String, in namespace: String, on node: KeyedNode) async throws {
        let row = """
            {'id':'\(id)','title':'\(id)','content':'lantern','namespace':'\(namespace)','tier':'mid','tags':[],
            'priority':5,'confidence':1,'source':'api','access_count':0,'metadata':{},
            'created_at':'2020-01-01T00:00:00Z','updated_at':'2020-01-01T00:00:00Z'}
            """
        let response = await node.call("POST import", "{'memories':[\(row)]}", by: nil)
        try #require(JSONValue.parse(response.body)["imported"] == 1, "\(response.text)")
    }

    /// Stores a memory, and returns a function that sends this write for it, always with the same idempotency key.
    func prepare(
        id: String = firstID, as given: String = prefix, on node: KeyedNode
    ) async throws -> (APIFixture) async -> APIResponse {
        try await Self.store(id, in: "eu/west", on: node)
        await node.expect(200, "PUT memories/\(id)", "{'priority':6}", by: nil)
        let history = try await JSONValue.parse(node.call("GET /api/v2/memories/\(id)/history", by: nil).body)
        let version = try #require(history["versions"]?.arrayValue?.last?["version"]?.text)
        return { await send(id: given, version: version, to: KeyedNode($0).with("Idempotency-Key", "once")) }
    }

    private func send(id: String, version: String, to node: KeyedNode) async -> APIResponse {
        func tool(
            _ name: String, _ more: String = "", naming key: String = "id", profile: String = "agent"
        ) async -> APIResponse {
            await node.rpc(
                "tools/call", "'name':'\(name)','arguments':{'\(key)':'\(id)'\(more)}", profile: profile, by: nil)
        }
        let post = "POST /api/v2/memories/\(id)/"
        return switch self {
        case .update: await node.call("PUT memories/\(id)", "{'content':'torch'}", by: nil)
        case .delete: await node.call("DELETE memories/\(id)", by: nil)
        case .promote: await node.call("POST memories/\(id)/promote", by: nil)
        case .correct: await node.call(post + "correct", "{'content':'torch'}", by: nil)
        case .revert: await node.call(post + "revert", "{'version':\(version)}", by: nil)
        case .erase: await node.call(post + "erase", "{'wait_ms':0}", by: nil)
        case .correctTool: await tool("correct", ",'text':'torch'")
        case .replacingTool: await tool("remember", ",'text':'torch','namespace':'eu/west'", naming: "replaces")
        case .forgetTool: await tool("forget")
        case .promoteTool: await tool("memory_promote", ",'to_namespace':'eu'", profile: "all")
        }
    }

    /// The response without the words that come from the memory's current state instead of the stored outcome.
    static func outcome(of response: APIResponse) -> String {
        "\(response.status) " + response.text.replacing(firstID, with: prefix).replacing("Already c", with: "C")
    }
}

/// Retries whose id no longer leads to the memory of the first attempt.
struct PrefixRetryTests {
    @Test(arguments: PrefixWrite.allCases)
    func `a retry gets its first outcome whatever its prefix matches now`(write: PrefixWrite) async throws {
        let fixture = try APIFixture()
        let node = KeyedNode(fixture)
        let send = try await write.prepare(on: node)
        let first = await send(fixture)
        try #require(first.status < 300 && !first.text.contains("isError"), "\(first.text)")
        try await PrefixWrite.store(PrefixWrite.newerID, in: "world", on: node)
        for deleted in [nil, PrefixWrite.firstID, PrefixWrite.newerID] {
            if let deleted { _ = await node.call("DELETE memories/\(deleted)", by: nil) }
            expectSame(PrefixWrite.outcome(of: await send(fixture)), PrefixWrite.outcome(of: first))
        }
    }

    @Test(
        arguments: PrefixWrite.allCases,
        [(PrefixWrite.prefix, false), (PrefixWrite.prefix, true), (PrefixWrite.firstID, false)])
    func `a key that expires before apply starts a new write`(
        write: PrefixWrite, form: (id: String, isInFleet: Bool)
    ) async throws {
        let fleet = form.isInFleet ? try await TestFleet(shards: 2) : nil
        defer { withExtendedLifetime(fleet) {} }
        let fixture = try fleet?["s1"] ?? APIFixture()
        let id = form.id
        let send = try await write.prepare(as: id, on: KeyedNode(fixture))
        await KeyedNode(fixture).with("Idempotency-Key", "once").store(in: "world", by: nil)
        let operations = fixture.operations
        @Sendable func agreeOnTime(after seconds: Int64) async {
            let now = operations.now()
            do {
                let request = Command.requestTime(RequestTimeCommand(voters: [2]))
                let round = try await operations.submit(request, .fleet, at: now).index
                let time = now.nanoseconds + seconds * 1_000_000_000
                let report = ReportTimeCommand(node: 2, round: round, nanoseconds: time)
                _ = try await operations.submit(.reportTime(report), .fleet, at: now)
            } catch { Issue.record(error) }
        }
        await agreeOnTime(after: 0)
        await agreeOnTime(after: 1)
        if form.isInFleet { KeyedNode(fixture).clock.advance(seconds: 86_399) }
        fixture.service.delayProposal { await agreeOnTime(after: 90_000) }
        let response = await send(fixture)
        #expect(response.status < 300 && !response.text.contains("isError"), "\(response.text)")
        if write == .correct { #expect(try JSONValue.parse(response.body)["priority"] == 6) }
    }

    @Test(arguments: PrefixWrite.allCases, ["note", PrefixWrite.firstID])
    func `a retry by a whole id gets its first outcome after a delete`(write: PrefixWrite, id: String) async throws {
        let fixture = try APIFixture()
        let send = try await write.prepare(id: id, as: id, on: KeyedNode(fixture))
        let first = await send(fixture)
        try #require(first.status < 300 && !first.text.contains("isError"), "\(first.text)")
        _ = await KeyedNode(fixture).call("DELETE memories/\(id)", by: nil)
        expectSame(await send(fixture).text, first.text)
    }

    /// The stored outcome may expire before apply, and the tool would then change the memory that the prefix matches.
    @Test(arguments: [PrefixWrite.correctTool, .forgetTool])
    func `a used key does not make a tool accept a short prefix`(write: PrefixWrite) async throws {
        let fixture = try APIFixture()
        let send = try await write.prepare(as: String(PrefixWrite.prefix.prefix(5)), on: KeyedNode(fixture))
        await KeyedNode(fixture).with("Idempotency-Key", "once").store(in: "world", by: nil)
        let response = await send(fixture)
        #expect(response.text.contains("too short"), "\(response.text)")
    }
}
