// The typed calls for a memory's history, and for undoing changes.

import JSON

/// One state that a memory has had.
public struct VersionRecord: Hashable, Sendable {
    public var memory: MemoryRecord

    /// The number to pass to `MemoryClient.revert`.
    public var version: Int { memory.fields["version"]?.integerValue ?? 0 }
    /// The time of the write, in RFC 3339 format.
    public var at: String { memory.fields["at"]?.stringValue ?? "" }
    /// The agent that wrote this state, if known.
    public var agentID: String? { memory.fields["agent_id"]?.stringValue }
}

/// A page of the versions of one memory.
public struct HistoryPage: Hashable, Sendable {
    /// The versions, newest first.
    public var versions: [VersionRecord]
    /// The complete JSON response.
    public var document: JSONObject

    /// The memory's full id.
    public var id: String { document["id"]?.stringValue ?? "" }
    /// `live`, `archived`, `deleted`, or `moved` to a place that the caller may not read.
    public var state: String { document["state"]?.stringValue ?? "" }
    /// The `before` value for the next page, or nil on the last page.
    public var next: Int? { document["next"]?.integerValue }
}

/// The outcome of `MemoryClient.revert`.
public enum RevertResult: Hashable, Sendable {
    /// The memory has the earlier state again, under a new version.
    case reverted(VersionRecord)
    /// A policy requires approval, so the memory has not been changed yet.
    case queued(QueuedAction)

    /// Names the links and aliases that do not come back with the memory.
    public var warning: String? {
        switch self {
        case .reverted(let new): new.memory.fields["warning"]?.stringValue
        case .queued(let action): action.document["warning"]?.stringValue
        }
    }
}

extension MemoryClient {
    /// Returns the versions of a live, archived or deleted memory, or nil if none is kept.
    /// - Parameter before: The `next` of the previous page.
    public func history(id: String, before: Int? = nil, limit: Int? = nil) async throws(ClientError) -> HistoryPage? {
        var query = QueryString()
        query.add("before", before)
        query.add("limit", limit)
        let answer = try await send(ClientRequest(method: "GET", target: Self.path(id, "history") + query.text))
        // An empty 404 means an unknown route, which must not look like no history.
        if answer.response.status == 404, !answer.response.bodyBytes.isEmpty { return nil }
        let document = try object(answer)
        guard let versions = document["versions"]?.arrayValue else {
            throw unexpectedResponse(answer, "the versions are missing")
        }
        return HistoryPage(versions: versions.compactMap(MemoryRecord.init).map(VersionRecord.init), document: document)
    }

    /// Gives a memory the state of an earlier version. A deleted or archived memory comes back under its id.
    /// - Parameters:
    ///   - expectedVersion: If given, the revert succeeds only if this is still the version of the memory or of its
    ///     removal.
    ///   - idempotencyKey: If nil, the client generates a key.
    /// - Throws: `ClientError.refused` with status 404 if the version is not kept, or 409 on a conflict.
    public func revert(
        id: String, to version: Int, expectedVersion: Int? = nil, idempotencyKey: String? = nil
    ) async throws(ClientError) -> RevertResult {
        try await revert(id: id, to: version, expectedVersion: expectedVersion, isAlone: false, key: idempotencyKey)
    }

    /// - Parameter isAlone: Whether the texts that were forgotten with the memory stay in the archive.
    package func revert(
        id: String, to version: Int, expectedVersion: Int?, isAlone: Bool, key idempotencyKey: String? = nil
    ) async throws(ClientError) -> RevertResult {
        let body = JSONValue.object(JSONObject([("version", .count(version))])).adding("alone", isAlone ? true : nil)
        let answer = try await send(
            ClientRequest(
                method: "POST", target: Self.path(id, "revert"),
                headers: expectedVersion.map { [ClientRequest.Header("If-Match", "\"\($0)\"")] } ?? [],
                body: body.encoded(), idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
        let document = try object(answer)
        if answer.response.status == 202 { return .queued(QueuedAction(document: document)) }
        guard let memory = MemoryRecord(.object(document)) else {
            throw unexpectedResponse(answer, "the memory is missing")
        }
        return .reverted(VersionRecord(memory: memory))
    }

    /// Stores a memory that supersedes another, so that recall returns it in the other's place.
    /// - Parameters:
    ///   - title: If nil, the beginning of the content.
    ///   - idempotencyKey: If nil, the client generates a key.
    /// - Returns: The new memory.
    /// - Throws: `ClientError.refused` with status 409 if the memory is already superseded, or 202 if the correction
    ///   waits for approval.
    public func correct(
        id: String, content: String, title: String? = nil, idempotencyKey: String? = nil
    ) async throws(ClientError) -> MemoryRecord {
        switch try await requestCorrection(id: id, content: content, title: title, idempotencyKey: idempotencyKey) {
        case .corrected(let memory): return memory
        case .queued(let action, let endpoint):
            throw .refused(
                endpoint: endpoint, status: 202,
                message: "the correction waits for approval as request \(action.pendingID)")
        }
    }

    package enum CorrectionResult: Sendable {
        case corrected(MemoryRecord)
        case queued(QueuedAction, at: Endpoint)
    }

    package func requestCorrection(
        id: String, content: String, title: String? = nil, idempotencyKey: String?
    ) async throws(ClientError) -> CorrectionResult {
        let body: JSONValue = ["content": .string(content), "title": .nullable(title)]
        let answer = try await send(
            ClientRequest(
                method: "POST", target: Self.path(id, "correct"), body: body.encoded(),
                idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
        let document = try object(answer)
        if answer.response.status == 202 { return .queued(QueuedAction(document: document), at: answer.endpoint) }
        guard let memory = MemoryRecord(.object(document)) else {
            throw unexpectedResponse(answer, "the memory is missing")
        }
        return .corrected(memory)
    }

    /// Deletes a memory only if it still has this version.
    /// - Throws: `ClientError.refused` with status 409 if it has another one.
    public func delete(
        id: String, expectedVersion: Int, idempotencyKey: String? = nil
    ) async throws(ClientError) -> DeleteResult {
        try await delete(id: id, headers: [.init("If-Match", "\"\(expectedVersion)\"")], idempotencyKey: idempotencyKey)
            .result
    }

    /// Executes a deletion of an undo plan.
    package func delete(
        id: String, expectedVersion: Int, asOwner: Bool
    ) async throws(ClientError) -> (result: DeleteResult, warning: String?) {
        try await delete(
            id: id, query: asOwner ? "?as_owner=true" : "", headers: [.init("If-Match", "\"\(expectedVersion)\"")],
            idempotencyKey: nil)
    }

    private static func path(_ id: String, _ action: String) -> String {
        "/api/v2/memories/\(QueryString.percentEncoded(id))/\(action)"
    }
}
