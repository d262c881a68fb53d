import JSON

/// Untyped access to routes whose responses are passed on unchanged, such as keys, signers and the audit.
extension MemoryClient {
    /// Calls a route for records, and returns the body of a successful response unparsed, because values must stay as
    /// they are.
    package func records(_ route: String, _ body: [UInt8]) async throws(ClientError) -> [UInt8] {
        try await sendToRecords(route, body).response.bodyBytes
    }

    func sendToRecords(_ route: String, _ body: [UInt8]) async throws(ClientError) -> Answer {
        // Reads get a key too, because the client repeats a POST on another node only if it has one.
        let result = try await send(
            ClientRequest(
                method: "POST", target: "/api/v2/" + route, body: body, idempotencyKey: IdempotencyKey.random()))
        if !(200..<300).contains(result.response.status) { _ = try object(result) }
        return result
    }

    /// Sends a request and returns the JSON object of a successful response. A write gets a new idempotency key, so it
    /// takes effect once even if several nodes are tried.
    /// - Parameter target: The path and query, already percent-encoded.
    public func document(
        _ method: String, _ target: String, body: JSONObject? = nil
    ) async throws(ClientError) -> JSONValue {
        let request = ClientRequest(
            method: method, target: target, body: body.map { JSONValue.object($0).encoded() },
            idempotencyKey: method == "GET" ? nil : IdempotencyKey.random())
        return .object(try object(try await send(request)))
    }
}
