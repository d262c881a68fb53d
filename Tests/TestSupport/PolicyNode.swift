import Client
import Foundation
import HTTPServer
import JSON
import MnemeStore
import NIOPosix
import Testing

/// The node that the policy tests call. It has a fresh store and applies touches before a recall returns.
///
/// Set `MNEME_RULES_PORT` to call the node on that loopback port instead, for example to run a test against another
/// build.
final class PolicyNode {
    typealias Reply = (status: Int, body: JSONValue)

    let fixture: APIFixture
    private let remote: Endpoint?

    init(isLocal: Bool = false, featureLevel: UInt16 = FeatureLevel.max) throws {
        fixture = try APIFixture(featureLevel: featureLevel)
        let port = isLocal ? nil : ProcessInfo.processInfo.environment["MNEME_RULES_PORT"].flatMap { Int($0) }
        remote = port.map { Endpoint(host: "127.0.0.1", port: $0) }
    }

    init(_ fixture: APIFixture) {
        self.fixture = fixture
        remote = nil
    }

    func send(_ request: ClientRequest) async throws -> Reply {
        if let remote {
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let connection = try await HTTPConnection.connect(to: remote, on: loop, limits: .init()).get()
            defer { connection.close() }
            let response = try await connection.exchange(request.encoded(for: remote), timeout: .seconds(30)).get()
            // A real node batches touches briefly, and there is no signal for when they have been applied.
            if request.target.contains("recall") { try await Task.sleep(for: .milliseconds(500)) }
            return (response.status, try JSONValue.parse(response.bodyBytes))
        }
        var headers = request.headers.map { ($0.name, $0.value) }
        if request.body != nil { headers.append(("Content-Type", "application/json")) }
        if let key = request.idempotencyKey { headers.append(("Idempotency-Key", key)) }
        let response = await fixture.send(request.method, request.target, headers: headers, bytes: request.body ?? [])
        try await fixture.service.applyTouches(atNanoseconds: fixture.clock.nanoseconds)
        return (response.status, response.json)
    }

    /// - Parameters:
    ///   - line: The method, a space, and the path below `/api/v1/`.
    ///   - json: The body, with `'` in place of `"`.
    @discardableResult
    func call(
        _ line: String, _ json: String? = nil, by agent: String? = nil, key: String? = nil, version: Int? = nil
    ) async throws -> Reply {
        let (method, path) = try #require(line.splitOnce(" "))
        var request = ClientRequest(method: method, target: "/api/v1/" + path, idempotencyKey: key)
        request.body = json.map { $0.utf8.map { $0 == UInt8(ascii: "'") ? UInt8(ascii: "\"") : $0 } }
        if let agent { request.headers.append(.init("X-Agent-Id", agent)) }
        if let version { request.headers.append(.init("If-Match", "\"\(version)\"")) }
        return try await send(request)
    }

    @discardableResult
    func expect(
        _ status: Int, _ line: String, _ json: String? = nil, by agent: String? = nil, key: String? = nil,
        at location: SourceLocation = #_sourceLocation
    ) async throws -> JSONValue {
        let reply = try await call(line, json, by: agent, key: key)
        #expect(
            reply.status == status, "\(line) \(json?.prefix(200) ?? ""): \(reply.body.text)", sourceLocation: location)
        return reply.body
    }

    func get(_ path: String) async throws -> JSONValue { try await call("GET " + path).body }

    /// - Parameter more: Additional members of the JSON body.
    /// - Returns: The id of the memory, or of the pending action if the store needs approval.
    @discardableResult
    func store(
        _ title: String, in namespace: String = "notes", _ more: String = "", text: String = "lantern",
        by agent: String? = nil
    ) async throws -> String {
        let json =
            "{'title':'\(title)','content':'\(text)','namespace':'\(namespace)'\(more.isEmpty ? "" : ",")\(more)}"
        let body = try await call("POST memories", json, by: agent).body
        return try #require((body["id"] ?? body["pending_id"])?.stringValue, "\(body.text)")
    }

    func fill(_ count: Int, in namespace: String, title: String, tag: (Int) -> String = { _ in "t" }) async throws {
        for start in stride(from: 0, to: count, by: 1_000) {
            let rows = (start..<min(count, start + 1_000)).map {
                "{'title':'\(title) \($0)','content':'lantern','namespace':'\(namespace)','tags':['\(tag($0))']}"
            }
            try await expect(200, "POST memories/bulk", "[\(rows.joined(separator: ","))]")
        }
    }

    func setPolicy(_ namespace: String, _ policy: String) async throws {
        try await expect(201, "POST namespaces", "{'namespace':'\(namespace)','governance':{\(policy)}}", by: "sam")
    }

    func link(_ source: String, _ target: String, _ relation: String = "related_to") -> String {
        "{'source_id':'\(source)','target_id':'\(target)','relation':'\(relation)'}"
    }

    /// Returns a memory in the import format.
    func row(_ id: String, in namespace: String = "notes") -> String {
        """
        {'id':'\(id)','title':'\(id)','content':'c','namespace':'\(namespace)','tier':'long','tags':[],'priority':5,\
        'confidence':1,'source':'api','access_count':0,'created_at':'2020-01-01T00:00:00Z',\
        'updated_at':'2020-01-01T00:00:00Z'}
        """
    }
}

extension JSONValue {
    /// Returns the sorted values of `field` in the rows of `list`.
    func column(_ field: String = "title", of list: String = "memories") -> [String] {
        (self[list]?.arrayValue ?? []).compactMap { $0[field]?.stringValue }.sorted()
    }
}

/// Expects two values to be equal. Sharing one `#expect` expansion keeps the tests quick to compile.
func expectSame<Value: Equatable>(_ found: Value, _ wanted: Value, at location: SourceLocation = #_sourceLocation) {
    #expect(found == wanted, sourceLocation: location)
}
