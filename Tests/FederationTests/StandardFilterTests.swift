import JSON
import MnemeHTTPClient
import MnemeStore
import NIOCore
import Synchronization
import Testing

@testable import Federation
@testable import TestSupport

/// What copies and retries do to the standard of a peer that, like v0.6.3, does not order standards.
@Suite struct StandardFilterTests {
    /// Replaces the peer's response by a status, given the request's method and number.
    private typealias Fault = @Sendable (String, Int) -> Int?

    private final class Log: Sendable {
        let messages = Mutex<[String]>([])
    }

    /// The namespace `ops` had the standard `former`, and now has `current`. Both stores have these and `other`.
    private struct Stores {
        let own: APIFixture
        let peer: APIFixture
        let peerOrdersStandards: Bool
        let log = Log()
        var ids: [String: String] = [:]

        init(peerOrdersStandards: Bool = false) async throws {
            self.peerOrdersStandards = peerOrdersStandards
            own = try APIFixture()
            peer = try APIFixture(identity: 2)
            try await record([])
            for title in ["other", "former", "current"] {
                ids[title] = try await own.create(#"{"title":"\#(title)","content":"c","tier":"long"}"#)
            }
            #expect(try await deliver(PushItemTests.fullCopy(of: own, through: 1 << 40, isKnown: false)).isEmpty)
            for title in ["former", "current"] { await bind(title, at: own) }
        }

        func bind(_ title: String?, at store: APIFixture) async {
            let path = "/api/v1/namespaces/ops/standard"
            if let id = title.flatMap({ ids[$0] }) {
                #expect(await store.send("POST", path, json: #"{"id":"\#(id)"}"#).status == 201)
            } else {
                #expect(await store.send("DELETE", path).status == 200)
            }
        }

        var peerStandard: String? {
            get async { await peer.send("GET", "/api/v1/namespaces/ops/standard").json["title"]?.stringValue }
        }

        func copy(
            isAcknowledged: Bool = false, fault: @escaping Fault = { _, _ in nil }
        ) async throws -> [PushRejection?] {
            let items = try PushItemTests.fullCopy(
                of: own, through: 1 << 40, isKnown: true, acked: isAcknowledged ? 1 << 39 : 0)
            return try await deliver(items.filter { $0.list != .memories }, fault: fault)
        }

        func retry() async throws -> [PushRejection?] {
            try await deliver(
                own.service.store.read { reader throws(StoreError) in
                    try reader.pushItems(retrying: reader.deadLetteredChanges(of: "peer", limit: 9), for: "peer")
                })
        }

        func deliver(_ items: [PushItem], fault: @escaping Fault = { _, _ in nil }) async throws -> [PushRejection?] {
            let count = Atomic(0)
            let isOrdering = peerOrdersStandards
            let client = PeerClient(quorumTimeoutMilliseconds: 1_000) { [peer] request in
                func response(_ status: Int, _ body: String) -> HTTPResponse {
                    let head = ByteBuffer(string: "HTTP/1.1 \(status) x\r\n\r\n")
                    return HTTPResponse(status: status, head: head, body: ByteBuffer(string: body))
                }
                let number = count.add(1, ordering: .relaxed).oldValue
                if let status = fault(request.method, number) { return response(status, "no") }
                let reply = await peer.send(
                    request.method, request.target, json: String(decoding: request.body, as: UTF8.self))
                let claim = #""orders_standards":"#
                return response(Int(reply.status), reply.text.replacing(claim + "true", with: claim + "\(isOrdering)"))
            }
            // A store applies the standards of a sender without an id in order of arrival.
            let context = PeerContext(
                address: "peer", client: client, sender: "host:test", service: own.service,
                storeID: { isOrdering ? "own" : nil },
                nowNanoseconds: { 0 }, notice: { [log] message in log.messages.withLock { $0.append(message) } })
            var planner = PushPlanner(context)
            let deadLetters = try await planner.send(items)
            try await record(deadLetters)
            return deadLetters.map { PushRejection($0) }
        }

        private func record(_ deadLetters: [DeadLetter]) async throws {
            let command = RecordProgressCommand(
                peers: [.init(address: "peer", deadLetters: deadLetters)], at: "2026-01-01T00:00:00+00:00")
            let envelope = CommandEnvelope(timeNanoseconds: 0, command: .recordProgress(command))
            _ = try await own.service.submit(envelope, timeoutMilliseconds: 1_000)
        }
    }

    @Test(arguments: [nil, "former", "current"])
    func `a peer that is behind gets the standard and its removal`(state: String?) async throws {
        let stores = try await Stores()
        for expected in ["current", nil] {
            await stores.bind(expected, at: stores.own)
            await stores.bind(state, at: stores.peer)
            #expect(try await stores.copy().isEmpty)
            #expect(await stores.peerStandard == expected)
        }
    }

    @Test(arguments: ["current", nil])
    func `a standard that only the peer has had is kept and reported until both agree`(own: String?) async throws {
        let stores = try await Stores()
        await stores.bind(own, at: stores.own)
        await stores.bind("other", at: stores.peer)
        #expect(try await stores.copy() == [.standardConflict])
        #expect(await stores.peerStandard == "other")
        await stores.bind("former", at: stores.peer)
        #expect(try await stores.retry() == [.standardConflict])
        #expect(await stores.peerStandard == "former")
        await stores.bind(own, at: stores.peer)
        #expect(try await stores.retry().isEmpty)
    }

    @Test(arguments: [nil, "former", "other"], [nil, 403])
    func `an acknowledged standard does not undo the peer's change`(state: String?, status: Int?) async throws {
        let stores = try await Stores()
        await stores.bind(state, at: stores.peer)
        let rejections = try await stores.copy(isAcknowledged: true) { method, _ in method == "GET" ? status : nil }
        #expect(rejections == [.standardConflict])
        #expect(try await stores.retry() == [.standardConflict])
        #expect(await stores.peerStandard == state)
    }

    @Test func `a peer that orders standards is not read`() async throws {
        let stores = try await Stores(peerOrdersStandards: true)
        #expect(try await stores.copy(isAcknowledged: true) { method, _ in method == "GET" ? 500 : nil }.isEmpty)
        #expect(await stores.peerStandard == "current")
    }

    @Test(arguments: [401, 403, 404])
    func `a peer that permits only the sync routes gets the standard that it missed`(status: Int) async throws {
        let stores = try await Stores()
        #expect(try await stores.copy { method, _ in method == "GET" ? status : nil }.isEmpty)
        #expect(await stores.peerStandard == "current")
    }

    @Test(arguments: [("former", "current"), ("other", "other")], [503, 200])
    func `a failed read postpones the decision`(states: (String, String), status: Int) async throws {
        let (state, expected) = states
        let stores = try await Stores()
        await stores.bind(state, at: stores.peer)
        await #expect(throws: PeerFailure.self) { try await stores.copy { _, _ in 503 } }
        #expect(try await stores.copy { method, _ in method == "GET" ? status : nil } == [.standardUnread])
        #expect(await stores.peerStandard == state)
        _ = try await stores.retry()
        #expect(await stores.peerStandard == expected)
    }

    @Test(arguments: [false, true])
    func `a postponed standard is retried, unless a later change has replaced it`(isSetAgain: Bool) async throws {
        let stores = try await Stores()
        let last = try stores.own.service.store.read { reader throws(StoreError) in
            try reader.changes(after: 0, limit: 1).last
        }
        let items = try PushItemTests.fullCopy(of: stores.own, through: last, isKnown: false).filter(\.isOfStandard)
        #expect(try await stores.deliver(items) { method, _ in method == "GET" ? 503 : nil } == [.standardUnread])
        if isSetAgain { await stores.bind("other", at: stores.own) }
        #expect(try await stores.retry() == (isSetAgain ? [.standardConflict] : []))
        #expect(await stores.peerStandard == (isSetAgain ? nil : "current"))
    }

    @Test func `a rate limit of one request at a time does not stop the delivery`() async throws {
        let stores = try await Stores()
        #expect(try await stores.copy { _, number in number % 2 == 1 ? 429 : nil }.isEmpty)
        #expect(await stores.peerStandard == "current")
    }

    @Test func `the log names the standard and parent that a copy replaces`() async throws {
        let stores = try await Stores()
        let id = try #require(stores.ids["former"])
        let binding = #"{"id":"\#(id)","parent":"org"}"#
        #expect(await stores.peer.send("POST", "/api/v1/namespaces/ops/standard", json: binding).status == 201)
        #expect(try await stores.copy().isEmpty)
        #expect(stores.log.messages.withLock { $0 }.last?.hasSuffix("it had \(id) with the parent org") == true)
    }
}
