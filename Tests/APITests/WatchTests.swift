import JSON
import Synchronization
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import Service
@testable import StateMachine
@testable import TestSupport

/// `GET /api/v2/watch` sends each visible change once and in order, or says why it cannot.
@Suite(.timeLimit(.minutes(2))) struct WatchTests {
    /// Consumes a stream in the background.
    final class Reader: Sendable {
        private final class Text: Sendable { let value = Mutex("") }
        private let text = Text()
        private let task: Task<Void, any Error>

        /// - Parameter beforeWrite: Runs before each piece of the stream is accepted.
        init(_ response: APIResponse, beforeWrite: @escaping @Sendable () async throws -> Void = {}) throws {
            let stream = try #require(response.stream, "\(response.text)")
            text.value.withLock { $0 = response.text }
            let writer = BodyWriter { [text] bytes in
                try await beforeWrite()
                text.value.withLock { $0 += String(decoding: bytes, as: UTF8.self) }
            }
            task = Task { try await stream(writer) }
        }

        deinit { task.cancel() }

        func values(_ field: String) -> [String] {
            text.value.withLock { $0 }.split(separator: "\n").filter { $0.hasPrefix(field + ": ") }
                .map { String($0.dropFirst(field.count + 2)) }
        }

        /// Waits for the change with a title, and returns all changes so far as their fields separated by spaces.
        func changes(through title: String, _ fields: [String] = ["kind", "title"]) async throws -> [String] {
            try await waitUntil("'\(title)' arrives") { values("data").contains { $0.contains("\"\(title)\"") } }
            return try values("data").map { try JSONValue.parse($0) }.map { event in
                fields.map { event[$0]?.stringValue ?? "-" }.joined(separator: " ")
            }
        }

        /// Waits for the end of the stream and returns its error event.
        func failure() async throws -> JSONValue {
            try await task.value
            #expect(values("event").filter { $0 != "progress" } == ["error"])
            return try JSONValue.parse(values("data").last ?? "")
        }
    }

    private func watch(_ node: KeyedNode, _ query: String = "", by agent: String? = nil) async throws -> Reader {
        try Reader(await node.call("GET /api/v2/watch?\(query)", by: agent))
    }

    @Test func `a key sees the changes of the records in its spaces`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("ada", "read:team/**")
        let reader = try await watch(node, "namespace=team/**", by: "ada")
        let steps = """
            {'op':'put','space':['team/x'],'key':'hidden','value':1},\
            {'op':'put','space':['team','x y'],'key':'k','value':1},\
            {'op':'delete_prefix','prefix':[]},{'op':'put','space':['team'],'key':'last','value':1}
            """
        await node.expect(200, "POST /api/v2/write", "{'steps':[\(steps)]}", by: "root")
        expectSame(
            try await reader.changes(through: "last", ["kind", "key"]),
            ["recordPut k", "recordDeleted k", "recordPut last"])
        let first = try JSONValue.parse(reader.values("data").first ?? "")
        #expect(first["space"] == ["team", "x y"] && first["version"] == 2)
    }

    private func position(_ node: KeyedNode) async throws -> String {
        try #require(await node.call("GET memories", by: nil).headers["x-mneme-position"])
    }

    private func storeMany(_ count: Int, in namespace: String, _ node: KeyedNode) async {
        let rows = (0..<count).map { "{'title':'n\($0)','content':'c','namespace':'\(namespace)'}" }
        await node.expect(200, "POST memories/bulk", "[\(rows.joined(separator: ","))]", by: nil)
    }

    /// Lets retention remove every change so far.
    private func ageOut(_ node: KeyedNode) async throws {
        try node.service.store.withWriteConnection { (database) throws(StoreError) in
            try database.statement("INSERT OR REPLACE INTO changes_removed SELECT 1, max(number) FROM changes").run()
            try database.statement("DELETE FROM changes").run()
        }
    }

    @Test func `a watch starts now, and each event resumes right after itself`() async throws {
        let node = try KeyedNode().with("x-agent-id", "ada")
        await node.store(201, "earlier", in: "n", by: nil)
        let reader = try await watch(node)
        let stored = await node.call("POST memories", "{'title':'one','content':'c','namespace':'n'}", by: nil)
        let id = try #require(stored.json["id"]?.stringValue)
        await node.expect(200, "DELETE memories/\(id)", by: nil)
        await storeMany(300, in: "n", node)
        let all = try await reader.changes(through: "n299")
        #expect(all == ["stored one", "deleted one"] + (0..<300).map { "stored n\($0)" })
        let first = try JSONValue.parse(reader.values("data")[0])
        #expect(first["id"] == .string(id) && first["namespace"] == "n" && first["agent_id"] == "ada")
        #expect(stored.headers["etag"] == "\"\(first["version"]?.text ?? "")\"")

        let ids = reader.values("id")
        for seen in [0, 1, 150] {
            let resumed = try await watch(node, "after=\(ids[seen])")
            #expect(try await resumed.changes(through: "n299") == Array(all[seen...]))
        }
        let browser = try await watch(node.with("Last-Event-ID", ids[301]), "after=\(ids[0])")
        #expect(try await browser.changes(through: "n299") == ["stored n299"])
    }

    @Test func `progress is a named event that has a data field only for EventSource`() async throws {
        let node = try KeyedNode()
        let start = try await position(node)
        expectSame(await node.call("GET /api/v2/watch", by: nil).text, "event: progress\nid: \(start)\n\n")
        let browser = node.with("Accept", "text/event-stream")
        expectSame(await browser.call("GET /api/v2/watch", by: nil).text, "event: progress\nid: \(start)\ndata:\n\n")
    }

    @Test func `the purge of a live memory's earlier text is not reported`() async throws {
        let node = try KeyedNode()
        let id = await node.store(201, "old", in: "n", by: nil)
        let row = """
            {'id':'\(id)','title':'old','content':'new','namespace':'n','tier':'long',
            'updated_at':'2020-01-01T00:00:00Z','created_at':'2020-01-01T00:00:00Z'}
            """
        await node.expect(200, "POST import?on_conflict=replace", "{'memories':[\(row)]}", by: nil)
        let reader = try await watch(node)
        #expect(await node.expect(200, "DELETE archive", by: nil)["purged"] == 1)
        await node.store(201, "last", in: "n", by: nil)
        #expect(try await reader.changes(through: "last") == ["stored last"])
    }

    @Test func `a delete between a list and the watch is reported`() async throws {
        let node = try KeyedNode()
        let id = await node.store(201, "listed", in: "n", by: nil)
        let listed = try await position(node)
        await node.expect(200, "DELETE memories/\(id)", by: nil)
        #expect(try await watch(node, "after=\(listed)").changes(through: "listed") == ["deleted listed"])
    }

    @Test func `a filter matches whole segments, and reports moves in both directions`() async throws {
        let node = try KeyedNode()
        let (exact, subtree) = (try await watch(node, "namespace=team"), try await watch(node, "namespace=team/**"))
        await node.store(201, "beside", in: "teams", by: nil)
        await node.store(201, "below", in: "team/a/b", by: nil)
        #expect(try await subtree.changes(through: "below") == ["stored below"])
        let id = await node.store(201, "moves", in: "other", by: nil)
        await node.expect(200, "PUT memories/\(id)", "{'namespace':'team'}", by: nil)
        _ = try await exact.changes(through: "moves")
        await node.expect(200, "PUT memories/\(id)", "{'namespace':'away','title':'left'}", by: nil)
        let moves = try await exact.changes(through: "left", ["namespace", "previous_namespace"])
        #expect(moves == ["team other", "away team"])
    }

    @Test func `grants and as_agent hide changes, and revoking the key ends the stream`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "read:team/a")
        await node.expect(403, "GET /api/v2/watch?namespace=vault/**", by: "a")
        let granted = try await watch(node, "namespace=team/**", by: "a")
        let viewing = try await watch(node, "as_agent=team/a", by: "root")
        await node.grant("b", "read:**")
        await node.store(201, "private", in: "team/b", by: "root")
        await node.store(201, "shared", in: "team/b", ",'scope':'team'", by: "root")
        let id = await node.store(201, "own", in: "team/a", by: "root")
        await node.expect(200, "PUT memories/\(id)", "{'namespace':'vault','title':'secret'}", by: "root")
        await node.store(201, "last", in: "team/a", by: "root")
        let titles = try await granted.changes(through: "last", ["title"])
        #expect(titles.count == 3 && titles.first == "own")
        #expect(try await viewing.changes(through: "last", ["title"]).prefix(2) == ["shared", "own"])
        for data in granted.values("data") + viewing.values("data") {
            #expect(!data.contains("vault") && !data.contains("secret"))
        }
        await node.expect(200, "DELETE " + KeyedNode.path("a"), by: "root")
        #expect(try await granted.failure()["status"] == 401)
    }

    @Test func `an unusable position or pattern is refused with the remedy`() async throws {
        let node = try KeyedNode()
        let old = try await position(node)
        await node.store(in: "n", by: nil)
        try await ageOut(node)
        let now = try WatchPosition(parsing: try await position(node))
        let cases: [(query: String, status: Int, text: String)] = [
            ("after=17", 400, "is not a position"), ("after=\(now.description.dropLast())", 400, "is not a position"),
            ("after=" + String(repeating: "f", count: 32), 400, "is not a position"),
            ("namespace=team/*", 400, "NAME/**"), ("namespace=*", 400, "use **"), ("since=1", 400, "unknown field"),
            ("after=\(old)", 410, "no longer retained; list the memories again"),
            ("after=\(WatchPosition(cluster: now.cluster + 1, number: now.number))", 410, "another cluster"),
            ("after=\(WatchPosition(cluster: now.cluster, number: now.number + 1))", 410, "ahead of"),
        ]
        for (query, status, text) in cases {
            let refusal = await node.expect(status, "GET /api/v2/watch?\(query)", by: nil)
            #expect(refusal.text.contains(text), "\(query)")
        }
        await node.expect(200, "GET /api/v2/watch?after=\(now)", by: nil)
    }

    @Test func `a node that is behind a position catches up`() async throws {
        let current = try KeyedNode()
        await current.store(201, "seen", in: "n", by: nil)
        let lagging = try KeyedNode(ahead: current.service, behind: LocalService())
        let reader = try await watch(lagging, "after=\(try await position(current))")
        await current.store(201, "new", in: "n", by: nil)
        #expect(try await reader.changes(through: "new") == ["stored new"])
    }

    @Test func `retention ends a stalled watch with 410, and never a quiet one`() async throws {
        var node = try KeyedNode()
        var options = OperationOptions()
        options.watchProgressInterval = .milliseconds(50)
        node.api = MemoryAPI(MemoryOperations(service: node.service, options: options))
        let quiet = try await watch(node, "namespace=quiet")
        let (resumed, resume) = AsyncStream.makeStream(of: Void.self)
        let stalled = try Reader(await node.call("GET /api/v2/watch", by: nil)) { for await _ in resumed {} }
        await storeMany(500, in: "busy", node)
        let end = try await position(node)
        try await waitUntil("progress passes the changes of other namespaces") { quiet.values("id").last == end }
        try await ageOut(node)
        resume.finish()
        #expect(try await stalled.failure()["status"] == 410)
        await node.store(201, "at last", in: "quiet", by: nil)
        #expect(try await quiet.changes(through: "at last") == ["stored at last"])
    }

    @Test func `a change wakes only the watchers of its namespace`() async throws {
        let node = try KeyedNode()
        let feed = ChangeFeed(service: node.service, watchersMax: 10)
        let watchers = try ["team/**", "team", "other/**"].map {
            try feed.addWatcher(of: NamespaceSet(.read, by: [Grant(.read, in: $0)]), for: $0)
        }
        for watcher in watchers {
            try await waitUntil("the first scan is done") { try await watcher.wait { true }.quietThrough > 0 }
        }
        await node.store(in: "team/a", by: nil)
        try await waitUntil("the subtree's watcher wakes") { try await watchers[0].wait { false }.hasChanges }
        for watcher in watchers.dropFirst() {
            let news = try await watcher.wait { true }
            #expect(!news.hasChanges && news.quietThrough == Change.lastNumber(atIndex: node.service.index))
        }
    }

    @Test func `a node without a majority ends its streams`() async throws {
        let node = try KeyedNode()
        let reader = try await watch(node)
        node.service.failBarriers(.unavailable(reason: "no leader is known"))
        let failure = try await reader.failure()
        #expect(failure["status"] == 503 && failure.text.contains("no leader is known"))
    }

    @Test func `a stopping server ends its streams, and one whose client stops reading is dropped`() async throws {
        let node = try KeyedNode()
        var options = HTTPServerOptions(idleTimeoutSeconds: 1)
        options.sendTimeoutSeconds = 1
        let (clients, served) = AsyncStream.makeStream(of: ClientPresence?.self)
        let handler: HTTPServer.Handler = { request in
            defer { served.yield(request.client) }
            return await node.api.respond(to: request)
        }
        try await withListener(options: options, handler: handler) { port, server in
            var presences = clients.makeAsyncIterator()
            func open(_ namespace: String) async throws -> (PausedClient, ClientPresence) {
                let request = "GET /api/v2/watch?namespace=\(namespace) HTTP/1.1\r\nHost: x\r\n\r\n"
                let client = try await PausedClient(port: port, request)
                return (client, try #require(await presences.next() ?? nil))
            }
            let busy = String(repeating: "b", count: 500)
            let (idle, stalled) = (try await open("quiet"), try await open(busy))
            await storeMany(1_000, in: busy, node)
            try await waitUntil("the stalled client is dropped") { stalled.1.hasLeft }
            stalled.0.disconnect()
            #expect(!idle.1.hasLeft)
            async let text = idle.0.readToEnd()
            try await server.stop()
            #expect(try await text.contains("this node is stopping"))
        }
    }
}
