import JSON
import LegacyPeer
import MnemeHTTPClient
import MnemeStore
import NIOCore
import Synchronization
import Testing

@testable import Federation
@testable import TestSupport

/// What Mneme takes from a v0.6.3 node, and what it sends back.
@Suite final class LegacyRelayTests: Sendable {
    private let own: APIFixture
    private let peer: LegacyNode
    private let notices = Mutex<[String]>([])

    init() async throws {
        own = try APIFixture()
        // Its rows are older than Mneme's, and each is newer than the one before.
        let ticks = Atomic<Int64>(-1_000_000)
        peer = LegacyNode { [clock = own.clock] in clock.nanoseconds + ticks.add(1, ordering: .relaxed).newValue * 1_000
        }
        let command = RecordProgressCommand(peers: [.init(address: "peer")], at: "2026-01-01T00:00:00+00:00")
        try await own.service.commit(.recordProgress(command), atNanoseconds: own.clock.nanoseconds)
    }

    /// Its clock is past the delay of relayed rows. A `~` in a response becomes an escape, as the old `mine` stores it.
    private var context: PeerContext {
        let client = PeerClient(quorumTimeoutMilliseconds: 1_000) { [peer] request in
            let reply = await peer.handle(request.method, request.target, body: request.body)
            let body = ByteBuffer(string: (reply?.text ?? "").replacing("~", with: "\\u001b"))
            return HTTPResponse(
                status: reply?.status ?? 500, head: ByteBuffer(string: "HTTP/1.1 200 x\r\n\r\n"), body: body)
        }
        return PeerContext(
            address: "peer", client: client, sender: "host:test", service: own.service, storeID: { "own" },
            nowNanoseconds: { [clock = own.clock] in clock.nanoseconds + 5_000_000_000 },
            notice: { line in self.notices.withLock { $0.append(line) } })
    }

    /// - Returns: The id in the response.
    @discardableResult
    private func write(
        _ method: String, _ path: String, _ body: JSONValue = [:], isPushed: Bool = true
    ) async throws -> String {
        let reply = try #require(await peer.handle(method, "/api/v1" + path, body: body.encoded()))
        #expect(reply.status < 300)
        for push in peer.takePushes() where isPushed {
            #expect(await own.send("POST", "/api/v1/sync/push", json: push.text).status == 200)
        }
        return reply.json["id"]?.stringValue ?? ""
    }

    private var lastChange: Int64 {
        get throws {
            try own.service.store.read { reader throws(StoreError) in try reader.changes(after: 0, limit: 1).last }
        }
    }

    @discardableResult
    private func push(leadingAfter start: Int64 = 0) async throws -> [DeadLetter] {
        let items = try own.service.store.read { reader throws(StoreError) in
            try reader.pushItems(reader.changes(after: 0, limit: 99).changes, for: "peer", leadingAfter: start)
        }
        var planner = PushPlanner(context)
        return try await planner.send(items)
    }

    @Test func `a new leader does not relay a row that the node has deleted meanwhile`() async throws {
        let id = try await write("POST", "/memories", ["title": "gone", "content": "c"])
        try await write("DELETE", "/memories/\(id)", isPushed: false)
        _ = try await own.create(#"{"title":"own","content":"c"}"#)
        try await push(leadingAfter: lastChange)
        #expect(peer.memories.map(\.title) == ["own"])
    }

    @Test func `a rename does not bring back a linked memory that the node has deleted`() async throws {
        let kept = try await write("POST", "/memories", ["title": "kept", "content": "c"])
        let gone = try await write("POST", "/memories", ["title": "gone", "content": "c"])
        try await write("POST", "/links", ["source_id": .string(kept), "target_id": .string(gone)])
        try await write("DELETE", "/memories/\(gone)", isPushed: false)
        let start = try lastChange
        #expect(await own.send("PUT", "/api/v1/memories/\(kept)", json: #"{"title":"renamed"}"#).status == 200)
        #expect(try await push(leadingAfter: start).map(\.id) == [kept])
        #expect(peer.memories.map(\.title) == ["renamed"])
    }

    @Test func `a relayed rename does not send a node's archiving back to it`() async throws {
        let id = try await write("POST", "/memories", ["title": "plan", "content": "c"])
        try await write("PUT", "/memories/\(id)", ["title": "new plan"])
        try await write("POST", "/archive", ["ids": [.string(id)]])
        try await write("POST", "/archive/\(id)/restore", isPushed: false)
        try await push()
        #expect(peer.memories.map(\.title) == ["new plan"])
    }

    @Test(arguments: [true, false])
    func `names that differ in spaces stay apart, and can be edited`(isPushed: Bool) async throws {
        var id = ""
        for (namespace, title) in [("ops", "Shifts"), ("ops ", "Shifts"), ("ops", "Shifts ")] {
            let body: JSONValue = [
                "namespace": .string(namespace), "title": .string(title), "content": .string(namespace + title),
            ]
            id = try await write("POST", "/memories", body, isPushed: isPushed)
        }
        try await PeerCatchUp(context).pass(fromBeginning: true)
        #expect(await own.send("PUT", "/api/v1/memories/\(id)", json: #"{"content":"edited"}"#).status == 200)
        #expect(try await push().isEmpty)
        #expect(peer.memories.map(\.content).sorted() == ["edited", "ops Shifts", "opsShifts"])
        #expect(peer.memory(id)?.title == "Shifts ")
    }

    @Test func `one pull brings a rename and the memory that has taken its title`() async throws {
        let first = try await write("POST", "/memories", ["title": "plan", "content": "first"])
        try await write("PUT", "/memories/\(first)", ["title": "old plan"], isPushed: false)
        let second = try await write("POST", "/memories", ["title": "plan", "content": "second"])
        try await PeerCatchUp(context).pass(fromBeginning: true)
        let stored = try own.service.store.read { reader throws(StoreError) in try reader.memory(id: second) }
        #expect(stored?.content == "second")
    }

    @Test func `a pull reports the rows that it refuses`() async throws {
        let id = try await write("POST", "/memories", ["title": "log", "content": "~[0m"], isPushed: false)
        try await PeerCatchUp(context).pass(fromBeginning: true)
        #expect(notices.withLock { $0 }.contains { $0.contains("\(id)\": content contains invalid characters") })
    }
}
