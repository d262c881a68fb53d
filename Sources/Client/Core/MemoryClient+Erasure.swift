// The calls that erase a memory's text from all nodes and report the progress. They need `admin`.

import JSON

/// An erasure, and how far each member of the cluster has come with it.
public struct ErasureReport: Hashable, Sendable {
    /// The progress of one member.
    public struct Node: Hashable, Sendable {
        public var id: UInt64
        public var isDone: Bool
        /// A sentence that says what the member is doing or waiting for.
        public var detail: String
        /// The directories that `mneme recover` has set aside on the member. They may still contain the text.
        public var setAside: [String]
    }

    /// The number of the erasure, for `MemoryClient.erasure`.
    public var number: UInt64
    /// The full id of the erased memory.
    public var id: String
    /// When the memory was erased, in RFC 3339 format.
    public var at: String
    /// Whether every current member has removed the text from its files.
    public var isComplete: Bool
    public var nodes: [Node]
    /// In a fleet, the shard that erases. Each shard has its own numbers and members.
    public var shard: String?
    /// The response as the server sent it.
    public var document: JSONValue

    /// The ids of the memories that were made from the erased one and may contain its text, as `erase` reported them.
    public var derived: [String] { document["derived"]?.arrayValue?.compactMap(\.stringValue) ?? [] }
    /// The ids of the identical copies that were erased with it.
    public var copies: [String] { document["copies"]?.arrayValue?.compactMap(\.stringValue) ?? [] }
}

extension MemoryClient {
    /// Erases a live, archived or deleted memory. No request returns its text from then on, and the nodes remove it
    /// from their files in the background. Erasing an id again only reports the progress.
    /// - Parameter waitMilliseconds: How long the server waits for all members to finish before it responds.
    /// - Returns: Nil if the store knows nothing of the id.
    public func erase(id: String, waitMilliseconds: Int64 = 2_000) async throws(ClientError) -> ErasureReport? {
        try await erase(id: id, body: ["wait_ms": .integer(waitMilliseconds)])
    }

    package func erase(id: String, body: JSONValue) async throws(ClientError) -> ErasureReport? {
        let result = try await sendScanning(
            ClientRequest(
                method: "POST", target: "/api/v2/memories/\(QueryString.percentEncoded(id))/erase",
                body: body.encoded(), idempotencyKey: IdempotencyKey.random()))
        // An empty 404 means an unknown route, which must not look as if nothing were left to erase.
        if result.response.status == 404, !result.response.bodyBytes.isEmpty { return nil }
        return try erasureReport(.object(try object(result)), in: result)
    }

    /// Returns the `ids` that can be erased in a namespace and below it, and those that have `moved` out of it.
    package func erasable(in namespace: String) async throws(ClientError) -> JSONValue {
        let target = "/api/v2/erasable?namespace=" + QueryString.percentEncoded(namespace)
        return .object(try object(try await sendScanning(ClientRequest(method: "GET", target: target))))
    }

    private func sendScanning(_ request: ClientRequest) async throws(ClientError) -> Answer {
        var request = request
        request.scanMilliseconds = options.erasureScanMilliseconds
        return try await send(request)
    }

    /// Starts the erasure of the records that `space` or `prefix`, and optionally `key`, select.
    package func eraseRecords(_ selection: JSONValue) async throws(ClientError) -> ErasureReport {
        var body = selection.objectValue ?? JSONObject()
        body["wait_ms"] = 0
        let result = try await sendToRecords("erase", JSONValue.object(body).encoded())
        return try erasureReport(.object(try object(result)), in: result)
    }

    /// Returns the current progress of an erasure, also in a fleet.
    public func progress(of report: ErasureReport) async throws(ClientError) -> ErasureReport {
        var latest = try await confined(to: report.shard).erasure(report.number)
        var document = latest.document.objectValue ?? JSONObject()
        // Only the response that starts an erasure has these fields.
        for key in ["copies", "derived", "records", "similar_spaces", "warning"] {
            document[key] = report.document[key]
        }
        latest.document = .object(document)
        return latest
    }

    /// Returns the current progress of an erasure in one cluster.
    public func erasure(_ number: UInt64) async throws(ClientError) -> ErasureReport {
        let result = try await send(ClientRequest(method: "GET", target: "/api/v2/erasures/\(number)"))
        return try erasureReport(.object(try object(result)), in: result)
    }

    /// Returns the 100 most recent erasures, newest first.
    public func erasures() async throws(ClientError) -> [ErasureReport] {
        let result = try await send(ClientRequest(method: "GET", target: "/api/v2/erasures"))
        guard let documents = try object(result)["erasures"]?.arrayValue else {
            throw unexpectedResponse(result, "no valid 'erasures'")
        }
        return try documents.map { (document) throws(ClientError) in try erasureReport(document, in: result) }
    }

    private nonisolated func erasureReport(
        _ document: JSONValue, in result: Answer
    ) throws(ClientError) -> ErasureReport {
        let nodes = (document["nodes"]?.arrayValue ?? []).map { node in
            ErasureReport.Node(
                id: FieldReader.number(node["id"]) ?? 0, isDone: node["state"]?.stringValue == "done",
                detail: node["detail"]?.stringValue ?? "",
                setAside: (node["set_aside"]?.arrayValue ?? []).compactMap(\.stringValue))
        }
        var reader = FieldReader(value: document)
        let report = ErasureReport(
            number: reader.number("erasure"), id: reader.text("id"), at: reader.text("at"),
            isComplete: document["complete"] == .bool(true), nodes: nodes,
            shard: result.response.header("x-mneme-shard"), document: document)
        if let field = reader.badField { throw unexpectedResponse(result, "no valid '\(field)'") }
        return report
    }
}
