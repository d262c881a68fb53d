import Client
import JSON

/// An API key created by one of the `keys`, `rights`, `signatures` and `fleet` workloads.
///
/// Authentication stays optional in these runs, because the harness sends its own requests without a key. A key that is
/// sent is checked exactly as if authentication were required.
struct IssuedKey {
    static let path = "/cluster/v1/keys"
    private static let kind = "administrator"

    var id: String
    var secret: String

    init?(_ result: JSONValue?) {
        guard let id = result?["id"]?.stringValue, let secret = result?["secret"]?.stringValue else { return nil }
        self.id = id
        self.secret = secret
    }

    static func administrator(of bed: TestBed) -> IssuedKey? { IssuedKey(bed.recorded(kind).first) }

    static func createAdministrator(_ bed: TestBed) async throws(HarnessError) {
        let body: JSONValue = ["agent_id": "harness", "gradually": true, "grants": [grant("admin", "**")]]
        let result = await MnemeDatabase.send(.post(path, body), on: NodeConnection(bed.database.endpoint(of: 0)))
        guard case .ok(let key, _, _) = result else {
            throw HarnessError("cannot create the administrator key: \(result)")
        }
        bed.record(kind, key)
    }

    static func grant(_ role: String, _ pattern: String) -> JSONValue {
        ["may": [.string(role)], "in": .string(pattern)]
    }

    func request(_ method: String, _ target: String, _ body: JSONValue? = nil) -> ClientRequest {
        ClientRequest(method: method, target: target, headers: [.init("X-API-Key", secret)], body: body?.encoded())
    }

    func store(_ title: String, in namespace: String, signature: JSONValue = .null) -> ClientRequest {
        request(
            "POST", "/api/v1/memories",
            ["title": .string(title), "content": "lantern", "namespace": .string(namespace), "signature": signature])
    }
}

extension Worker {
    /// Sends a request once, and records the expected result together with the status and what `summarize` extracts
    /// from the body.
    /// - Returns: The body if the result was as expected. Otherwise nil, which ends a scenario because its later steps
    ///   depend on this one.
    @discardableResult
    mutating func expect(
        _ status: Int, _ promise: String, _ request: ClientRequest, at nodeIndex: Int? = nil,
        finding wanted: JSONValue = .null, within limit: Duration = .seconds(1),
        summarize: (JSONValue) -> JSONValue? = { _ in nil }
    ) async -> JSONValue? {
        let expected: JSONValue = ["status": .integer(Int64(status)), "found": wanted]
        let input: JSONValue = [
            "promise": .string(promise), "request": .string("\(request.method) \(request.target)"), "expects": expected,
        ]
        let nodeIndex = nodeIndex ?? Int.random(in: 0..<bed.database.initialMemberCount, using: &rng)
        var matchingBody: JSONValue?
        await perform(request.method == "GET" ? "look" : "change", input, at: nodeIndex) { connection in
            let response: HTTPResponse
            do { response = try await connection.send(request, within: limit) } catch {
                return .unknown("\(error)")
            }
            guard response.status < 500, response.status != 429 else {
                return .unknown("\(response.status) \(response.bodyText.prefix(200))")
            }
            let body = JSONValue(bytes: response.bodyBytes) ?? .null
            let found: JSONValue = ["status": .integer(Int64(response.status)), "found": summarize(body) ?? .null]
            if found == expected { matchingBody = body }
            return .ok(found, version: nil, index: MnemeDatabase.index(response))
        }
        return matchingBody
    }

    mutating func issueKey(for agent: String, _ grants: [JSONValue], by administrator: IssuedKey) async -> IssuedKey? {
        IssuedKey(
            await expect(
                201, "allowed",
                administrator.request("POST", IssuedKey.path, ["agent_id": .string(agent), "grants": .array(grants)])))
    }
}
