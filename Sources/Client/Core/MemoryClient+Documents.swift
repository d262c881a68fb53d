import JSON

/// Routes whose answers are shown as they come: keys, signers and the audit.
extension MemoryClient {
    /// A write goes under a fresh idempotency key, so it takes effect once however many nodes are tried.
    public func document(
        _ method: String, _ target: String, body: JSONObject? = nil
    ) async throws(ClientError) -> JSONValue {
        let request = ClientRequest(
            method: method, target: target, body: body.map { JSONValue.object($0).encoded() },
            idempotencyKey: method == "GET" ? nil : IdempotencyKey.random())
        return .object(try object(try await send(request)))
    }
}
