import JSON
import LegacyPeer
import MnemeHTTPClient
import MnemeStore
import NIOCore
import Synchronization
import Testing

@testable import Federation
@testable import TestSupport

/// A rename leaves the links and standards of a v0.6.3 node as they were, although the node's row is deleted for it.
@Suite struct LegacyRenameTests {
    /// Runs before each request, and can replace its response by a status.
    private typealias Hook = @Sendable (PeerRequest, Int) async throws -> Int?

    /// Both stores have `rules` in `team`, which is the standard of `kept` and `cleared`. The node pushes nothing.
    private struct Stores {
        let own: APIFixture
        let peer: LegacyNode
        let id: String
        var position: Int64 = 0

        init(metadata: String = "{}") async throws {
            own = try APIFixture()
            peer = LegacyNode { [clock = own.clock] in clock.nanoseconds + 1_000_000_000 }
            id = try await own.create(
                #"{"title":"rules","content":"c","namespace":"team","tier":"long","metadata":\#(metadata)}"#)
            for namespace in ["kept", "cleared"] { await bind(namespace) }
            #expect(try await push().isEmpty)
            position = try own.service.store.read { reader throws(StoreError) in
                try reader.changes(after: 0, limit: 1).last
            }
        }

        func bind(_ namespace: String) async {
            let path = "/api/v1/namespaces/\(namespace)/standard"
            #expect(await own.send("POST", path, json: #"{"id":"\#(id)"}"#).status == 201)
        }

        func rename(_ body: String = #"{"title":"new rules"}"#) async {
            #expect(await own.send("PUT", "/api/v1/memories/\(id)", json: body).status == 200)
        }

        @discardableResult
        func callPeer(_ method: String, _ path: String, _ body: JSONValue = [:]) async throws -> JSONValue {
            let reply = try #require(await peer.handle(method, "/api/v1" + path, body: body.encoded()))
            #expect(reply.status < 300)
            return try JSONValue.parse(reply.body)
        }

        /// - Returns: The id of a memory in `notes` that only the node has, and that links to `rules`.
        @discardableResult
        func linkAtPeer() async throws -> String {
            let note: JSONValue = ["title": "note", "content": "c", "namespace": "notes"]
            let source = try #require(try await callPeer("POST", "/memories", note)["id"]?.stringValue)
            try await callPeer("POST", "/links", ["source_id": .string(source), "target_id": .string(id)])
            return source
        }

        var standards: [String] { peer.standards.map { "\($0.namespace) \($0.parentNamespace ?? "-")" }.sorted() }

        /// Sends the new changes as a new leader would, without knowledge of earlier attempts.
        /// - Returns: The reasons of all stored dead letters.
        @discardableResult
        func push(_ hook: @escaping Hook = { _, _ in nil }) async throws -> [PushRejection?] {
            let items = try own.service.store.read { reader throws(StoreError) in
                try reader.pushItems(reader.changes(after: position, limit: 99).changes, for: "peer")
            }
            var planner = PushPlanner(context(hook))
            return try await record(.init(address: "peer", deadLetters: planner.send(items)))
        }

        func retry() async throws -> [PushRejection?] {
            let (changes, items) = try own.service.store.read { reader throws(StoreError) in
                let changes = try reader.deadLetteredChanges(of: "peer", limit: 99)
                return (changes.map(\.number), try reader.pushItems(retrying: changes, for: "peer"))
            }
            var planner = PushPlanner(context())
            let rejected = try await planner.send(items).map(\.change)
            return try await record(.init(address: "peer", resolved: changes.filter { !rejected.contains($0) }))
        }

        func context(_ hook: @escaping Hook = { _, _ in nil }) -> PeerContext {
            let count = Atomic(0)
            let client = PeerClient(quorumTimeoutMilliseconds: 1_000) { [peer] request in
                func response(_ status: Int, _ body: [UInt8]) -> HTTPResponse {
                    let head = ByteBuffer(string: "HTTP/1.1 \(status) x\r\nRetry-After: 0\r\n\r\n")
                    return HTTPResponse(status: status, head: head, body: ByteBuffer(bytes: body))
                }
                do {
                    let number = count.add(1, ordering: .relaxed).oldValue
                    if let status = try await hook(request, number) { return response(status, []) }
                } catch {
                    Issue.record(error)
                }
                let reply = await peer.handle(request.method, request.target, body: request.body)
                return response(reply?.status ?? 500, reply?.body ?? [])
            }
            return PeerContext(
                address: "peer", client: client, sender: "host:test", service: own.service, storeID: { "own" },
                nowNanoseconds: { [clock = own.clock] in clock.nanoseconds })
        }

        private func record(_ update: RecordProgressCommand.PeerUpdate) async throws -> [PushRejection?] {
            let command = RecordProgressCommand(peers: [update], at: "2026-01-01T00:00:00+00:00")
            try await own.service.commit(.recordProgress(command), atNanoseconds: own.clock.nanoseconds)
            return try own.service.store.read { reader throws(StoreError) in
                try reader.deadLetters(of: "peer", limit: 99).map { PushRejection($0) }
            }
        }
    }

    @Test(arguments: [#"{"title":"new rules"}"#, #"{"title":"new rules","namespace":"moved"}"#])
    func `the node's own changes survive, at whichever request the leader fails`(body: String) async throws {
        for limit in 0..<40 {
            let stores = try await Stores()
            let source = try await stores.linkAtPeer()
            try await stores.callPeer("DELETE", "/namespaces/cleared/standard")
            try await stores.callPeer("POST", "/namespaces/*/standard", ["id": .string(stores.id)])
            for namespace in ["kept", "team"] {
                let binding: JSONValue = ["id": .string(stores.id), "parent": "org"]
                try await stores.callPeer("POST", "/namespaces/\(namespace)/standard", binding)
            }
            await stores.rename(body)
            var hasFailed = false
            do { try await stores.push { _, number in number < limit ? nil : 503 } } catch { hasFailed = true }
            #expect(try await stores.push() == [.standardConflict])
            #expect(stores.peer.memory(stores.id)?.title == "new rules")
            #expect(stores.standards == ["* -", "kept org", "team org"])
            #expect(stores.peer.links.map(\.sourceID) == [source])
            if !hasFailed { return }
        }
        Issue.record("the rename needs too many requests")
    }

    @Test(arguments: [#"{"title":"new rules"}"#, #"{"content":"edited"}"#])
    func `an archiving removes the node's standards, although a restore follows it`(body: String) async throws {
        let stores = try await Stores()
        await stores.bind("team")
        try await stores.push()
        #expect(await stores.own.send("POST", "/api/v1/archive", json: #"{"ids":["\#(stores.id)"]}"#).status == 200)
        #expect(await stores.own.send("POST", "/api/v1/archive/\(stores.id)/restore").status == 200)
        await stores.rename(body)
        #expect(try await stores.push().isEmpty)
        #expect(stores.peer.memory(stores.id) != nil)
        #expect(stores.standards.isEmpty)
    }

    @Test func `a policy that the node applies to another namespace survives`() async throws {
        let stores = try await Stores(metadata: #"{"governance":{"write":"owner"}}"#)
        try await stores.linkAtPeer()
        try await stores.callPeer("POST", "/namespaces/notes/standard", ["id": .string(stores.id)])
        await stores.rename()
        #expect(try await stores.push().isEmpty)
        #expect(stores.standards == ["cleared -", "kept -", "notes -"])
    }

    @Test func `the row is not deleted while its links cannot be read`() async throws {
        let stores = try await Stores()
        let source = try await stores.linkAtPeer()
        await stores.rename()
        let heir = try await stores.own.create(#"{"title":"rules","content":"other","namespace":"team","tier":"long"}"#)
        let rejections = try await stores.push { request, _ in request.target.contains("/sync/") ? nil : 500 }
        #expect(rejections.map { $0?.isError } == [true])
        #expect(stores.peer.memory(stores.id)?.title == "rules")
        #expect(try await stores.retry().isEmpty)
        #expect(stores.peer.memory(stores.id)?.title == "new rules")
        #expect([stores.id, heir].map { stores.peer.memory($0)?.content } == ["c", "other"])
        #expect(stores.peer.links.map(\.sourceID) == [source])
    }

    @Test(arguments: [403, 404])
    func `a node that permits only the sync routes gets this store's standards again`(status: Int) async throws {
        let stores = try await Stores()
        await stores.rename()
        for _ in 0..<2 {
            #expect(try await stores.push { request, _ in request.target.contains("/sync/") ? nil : status }.isEmpty)
        }
        #expect(stores.peer.memory(stores.id)?.title == "new rules")
        #expect(stores.standards == ["cleared -", "kept -"])
    }

    @Test(arguments: [false, true])
    func `what the node rejects is retried, unless it has been removed since`(isRemoved: Bool) async throws {
        let stores = try await Stores()
        let source = try await stores.linkAtPeer()
        await stores.rename()
        let rejections = try await stores.push { request, _ in
            let body = String(decoding: request.body, as: UTF8.self)
            return body.contains("source_id") || body.contains("standard_id") ? 413 : nil
        }
        #expect(rejections.count == 4)
        #expect(rejections.count { $0?.isError == true } == 1)
        if isRemoved {
            try await stores.callPeer("DELETE", "/memories/\(source)")
            #expect(await stores.own.send("DELETE", "/api/v1/namespaces/cleared/standard").status == 200)
        }
        #expect(try await stores.retry().isEmpty)
        #expect(stores.peer.links.map(\.sourceID) == (isRemoved ? [] : [source]))
        #expect(stores.standards == (isRemoved ? ["kept -"] : ["cleared -", "kept -"]))
    }

    @Test(arguments: [1, 2])
    func `a rate limit of two requests at a time does not stop a rename`(first: Int) async throws {
        let stores = try await Stores()
        let source = try await stores.linkAtPeer()
        await stores.rename()
        await stores.bind("new")
        #expect(try await stores.push { _, number in number % 3 == first ? 429 : nil }.isEmpty)
        #expect(stores.standards == ["cleared -", "kept -", "new -"])
        #expect(stores.peer.links.map(\.sourceID) == [source])
    }

    @Test(arguments: [false, true])
    func `a text that the node gets before the deletion or its retry is kept`(isRetried: Bool) async throws {
        let stores = try await Stores()
        await stores.rename()
        await #expect(throws: PeerFailure.self) {
            try await stores.push { request, _ in
                let text = request.target + String(decoding: request.body, as: UTF8.self)
                guard text.contains(isRetried ? "deletions" : "/memories/"),
                    stores.peer.memory(stores.id)?.content == "c"
                else { return nil }
                try await stores.callPeer("PUT", "/memories/\(stores.id)", ["content": "later"])
                return isRetried ? 429 : nil
            }
        }
        #expect(try await stores.push().isEmpty)
        #expect(stores.peer.memory(stores.id)?.content == "later")
    }

    @Test func `a standard that a third store sets just before the deletion survives`() async throws {
        let stores = try await Stores()
        await stores.rename()
        let push: JSONValue = [
            "sender_agent_id": "host:third", "memories": [],
            "namespace_meta": [["namespace": "late", "standard_id": .string(stores.id)]],
        ]
        let rejections = try await stores.push { request, _ in
            guard String(decoding: request.body, as: UTF8.self).contains("deletions") else { return nil }
            try await stores.callPeer("POST", "/sync/push", push)
            #expect(await stores.own.send("POST", "/api/v1/sync/push", json: push.text).status == 200)
            return nil
        }
        #expect(rejections.isEmpty)
        #expect(stores.standards == ["cleared -", "kept -", "late -"])
    }

    @Test(
        arguments: [
            #"{"title":"new rules"}"#, #"{"tags":["new"]}"#, #"{"priority":2}"#, #"{"confidence":0.5}"#,
        ], [false, true])
    func `a revert recovers what the node's outdated restore replaced`(body: String, isArchived: Bool) async throws {
        let stores = try await Stores()
        let path = "/memories/\(stores.id)"
        await stores.rename(body)
        let written = await stores.own.send("GET", "/api/v2\(path)/history").json["versions"]?.arrayValue?.first
        let archiving: JSONValue = ["ids": [.string(stores.id)]]
        if isArchived { #expect(await stores.own.send("POST", "/api/v1/archive", json: archiving.text).status == 200) }
        try await stores.callPeer("POST", "/archive", archiving)
        try await stores.callPeer("POST", "/archive/\(stores.id)/restore")
        let row = try #require(stores.peer.memory(stores.id)).json
        let push: JSONValue = ["sender_agent_id": "host:peer", "memories": [row]]
        #expect(await stores.own.send("POST", "/api/v1/sync/push", json: push.text).status == 200)
        let field = try #require(try JSONValue.parse(Array(body.utf8)).objectValue?.members.first)
        #expect(await stores.own.send("GET", "/api/v1" + path).json["memory"]?[field.key] != field.value)
        let revert: JSONValue = ["version": try #require(written?["version"])]
        #expect(await stores.own.send("POST", "/api/v2\(path)/revert", json: revert.text).status == 200)
        #expect(await stores.own.send("GET", "/api/v1" + path).json["memory"]?[field.key] == field.value)
    }
}
