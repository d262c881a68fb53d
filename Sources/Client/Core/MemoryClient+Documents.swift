import JSON

/// Untyped access to routes whose responses are passed on unchanged, such as keys, signers and the audit.
extension MemoryClient {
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
