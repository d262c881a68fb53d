import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import Operations

/// A store behind the real authentication layer, for tests of API keys. JSON is written with single quotes, and the
/// agent `a` has the secret `mneme_a`.
struct KeyedNode {
    static let keys = "/cluster/v1/keys"

    let service: LocalService
    let clock: TestClock
    var api: MemoryAPI
    var source = RequestSource(address: "127.0.0.1")
    var headers: [(String, String)] = []
    /// If set, it gets the requests in place of `api`.
    var remote: (@Sendable (APIRequest) async -> APIResponse)?

    /// - Parameter behind: The older state that this node has applied, while the cluster is at `ahead`.
    init(_ auth: AuthOptions = AuthOptions(), ahead: LocalService? = nil, behind: LocalService? = nil) throws {
        let (service, random, start) = (try ahead ?? LocalService(), SeededRandom(), ContinuousClock.now)
        let clock = TestClock()
        self.clock = clock
        var options = OperationOptions(clockNanoseconds: { clock.nanoseconds }, random: { random.next() }, auth: auth)
        options.monotonicClock = { start + .nanoseconds(clock.nanoseconds - TestClock.start) }
        var backend: any MemoryService = service
        if let behind { backend = LaggingNode(ahead: service, before: behind) }
        self.service = service
        api = MemoryAPI(MemoryOperations(service: backend, options: options))
    }

    init(_ fixture: APIFixture) {
        service = fixture.service
        api = fixture.api
        clock = fixture.clock
    }

    /// Returns a node whose first key is an admin key of the agent `root`.
    static func withRootKey(_ auth: AuthOptions = AuthOptions(), _ more: String = "") async throws -> KeyedNode {
        let node = try KeyedNode(auth)
        await node.expect(201, "POST \(keys)", body("root", "admin:**", more), by: nil)
        return node
    }

    static func hash(_ agent: String) -> String { hexadecimal(SHA256Digest.of(Array("mneme_\(agent)".utf8))) }
    static func path(_ agent: String) -> String { "\(keys)/\(hash(agent).prefix(16))" }

    /// - Parameter grants: Space-separated `role:namespace` pairs, such as `write:ops/** read:shared`.
    static func body(_ agent: String, _ grants: String, _ more: String = "") -> String {
        let list = grants.split(separator: " ").compactMap { String($0).splitOnce(":") }.map {
            "{'may':['\($0.before)'],'in':'\($0.after)'}"
        }
        let secret = more.contains("certificate") ? "" : ",'secret_sha256':'\(hash(agent))'"
        return "{'agent_id':'\(agent)','grants':[\(list.joined(separator: ","))]\(secret)\(more)}"
    }

    static func row(_ id: String, in namespace: String, _ more: String = "") -> String {
        "{'id':'\(id)','title':'title \(id)','content':'lantern \(namespace)','namespace':'\(namespace)',"
            + "'created_at':\(day),'updated_at':\(day)\(more)}"
    }

    static let day = "'2025-12-01T00:00:00Z'"

    func grant(_ agent: String, _ grants: String, _ more: String = "") async {
        await expect(201, "POST \(Self.keys)", Self.body(agent, grants, more), by: "root")
    }

    func with(_ name: String, _ value: String) -> KeyedNode {
        var node = self
        node.headers.append((name, value))
        return node
    }

    func call(_ line: String, _ json: String? = nil, by agent: String?) async -> APIResponse {
        let (method, target) = line.splitOnce(" ") ?? ("", "")
        let path = target.splitOnce("?")?.before ?? target
        var request = APIRequest(
            method: method, path: path.hasPrefix("/") ? path : "/api/v1/" + path,
            rawQuery: target.splitOnce("?")?.after, headers: APIHeaders(headers))
        if let agent { request.headers["x-api-key"] = "mneme_" + agent }
        if let json {
            (request.headers["content-type"], request.body) = (
                "application/json", Array(json.replacing("'", with: "\"").utf8)
            )
        }
        request.source = source
        if let remote { return await remote(request) }
        return await api.respond(to: request)
    }

    func rpc(_ method: String, _ parameters: String, profile: String = "all", by agent: String?) async -> APIResponse {
        let meta = method == "subscriptions/listen" ? ",'_meta':\(APIFixture.statelessMeta.text)" : ""
        return await with("mcp-protocol-version", "2025-11-25").call(
            "POST /mcp?profile=\(profile)",
            "{'jsonrpc':'2.0','id':1,'method':'\(method)','params':{\(parameters)\(meta)}}",
            by: agent)
    }

    @discardableResult
    func expect(
        _ status: Int, _ line: String, _ json: String? = nil, by agent: String?,
        at location: SourceLocation = #_sourceLocation
    ) async -> JSONValue {
        let response = await call(line, json, by: agent)
        #expect(response.status == status, "\(line) \(json ?? ""): \(response.text)", sourceLocation: location)
        return response.text.hasPrefix("{") ? response.json : .null
    }

    @discardableResult
    func store(
        _ status: Int = 201, _ title: String = "t", in namespace: String, _ more: String = "", by agent: String?,
        at location: SourceLocation = #_sourceLocation
    ) async -> String {
        let response = await expect(
            status, "POST memories", "{'title':'\(title)','content':'c','namespace':'\(namespace)'\(more)}", by: agent,
            at: location)
        return (response["id"] ?? response["pending_id"])?.stringValue ?? ""
    }
}
