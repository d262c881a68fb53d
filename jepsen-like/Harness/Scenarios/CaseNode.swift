import Client
import HistoryCheckers
import JSON

/// A client of one node in a named case.
///
/// Each request is recorded in the history and has its own connection, so that requests can be concurrent. Only the
/// `UntilKnown` methods retry a write.
struct CaseNode: Sendable {
    /// Longer than a node takes to report that it cannot serve a request.
    private static let responseTimeout = Duration.seconds(15)
    private static let retryTimeout = Duration.seconds(20)
    static let namespace = "cases"

    /// The node's name in the case: A, B, C or D.
    let name: String
    let index: Int
    let bed: TestBed

    /// - Parameters:
    ///   - path: The request path, including its query.
    ///   - key: The idempotency key, which makes a write safe to retry.
    ///   - limit: The time after which the client gives up.
    func send(
        _ method: String, _ path: String, _ body: JSONValue? = nil, headers: [String: String] = [:],
        key: String? = nil, within limit: Duration = CaseNode.responseTimeout
    ) async -> CaseReply {
        let lines = headers.sorted { $0.key < $1.key }.map { ClientRequest.Header($0.key, $0.value) }
        let request = ClientRequest(
            method: method, target: path, headers: lines, body: body?.encoded(), idempotencyKey: key)
        var event = Event(
            process: bed.uniqueNumber(), nanoseconds: 0, kind: .invoke, function: "\(method) \(path)", key: key,
            value: body ?? .null, node: bed.database.name(of: index))
        bed.recorder.record(event)
        let begun = ContinuousClock.now
        let reply = CaseReply("\(method) \(path) at \(name)", begun: begun, await exchange(request, limit))
        event.kind = reply.isSuccess ? .ok : reply.status == nil || reply.status == 503 ? .info : .fail
        event.value = reply.body
        event.index = reply.index
        if !reply.isSuccess { event.error = reply.summary }
        bed.recorder.record(event)
        return reply
    }

    private func exchange(_ request: ClientRequest, _ limit: Duration) async -> Result<HTTPResponse, ExchangeError> {
        // Send no new requests after Ctrl-C, so that the case ends quickly.
        guard !Task.isCancelled else { return .failure(.connectFailed("the run was interrupted")) }
        do throws(ExchangeError) {
            return .success(try await NodeConnection(bed.database.endpoint(of: index)).send(request, within: limit))
        } catch {
            return .failure(error)
        }
    }

    /// Retries a write with the same idempotency key until its outcome is known.
    func sendUntilKnown(
        _ method: String, _ path: String, _ body: JSONValue? = nil, key: String
    ) async -> CaseReply {
        await retrying { await send(method, path, body, key: key) }
    }

    private func retrying(_ attempt: () async -> CaseReply) async -> CaseReply {
        let deadline = ContinuousClock.now + CaseNode.retryTimeout
        while true {
            let reply = await attempt()
            guard reply.isTemporary, ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                return reply
            }
        }
    }

    // MARK: Memories

    /// - Parameter fields: Additional fields of the memory, which override the defaults.
    func store(
        _ title: String, _ fields: JSONValue = [:], key: String? = nil,
        within limit: Duration = CaseNode.responseTimeout
    ) async -> CaseReply {
        await send("POST", "/api/v1/memories", Self.memory(title, fields), key: key, within: limit)
    }

    func storeUntilKnown(_ title: String, _ fields: JSONValue = [:], key: String) async -> CaseReply {
        await sendUntilKnown("POST", "/api/v1/memories", Self.memory(title, fields), key: key)
    }

    private static func memory(_ title: String, _ fields: JSONValue) -> JSONValue {
        var body = JSONObject([
            ("title", .string(title)), ("content", "something"), ("namespace", .string(namespace)),
        ])
        for field in fields.objectValue?.members ?? [] { body[field.key] = field.value }
        return .object(body)
    }

    /// Stores a memory and returns its id. Throws unless the node responds with 201.
    func create(_ title: String, _ fields: JSONValue = [:]) async throws(CaseFailure) -> String {
        let reply = try await store(title, fields).expect(201)
        guard let id = reply["id"].stringValue else {
            throw .broken("\(reply.request) returned no id: \(reply.summary)")
        }
        return id
    }

    func update(_ id: String, _ fields: JSONValue, headers: [String: String] = [:]) async -> CaseReply {
        await send("PUT", "/api/v1/memories/\(id)", fields, headers: headers)
    }

    func delete(_ id: String) async -> CaseReply { await send("DELETE", "/api/v1/memories/\(id)") }

    // MARK: Reads

    /// Reads at the given consistency level, and retries temporary failures. A stale read is sent only once.
    func read(_ path: String, _ level: ReadLevel = .linearizable) async -> CaseReply {
        let headers = ["X-Consistency": level.rawValue]
        if level == .stale { return await send("GET", path, headers: headers) }
        return await retrying { await send("GET", path, headers: headers) }
    }

    /// Returns a field of the response. Returns null for a 404, and the error text for any other failure.
    func value(_ path: String, _ key: String, _ level: ReadLevel = .linearizable) async -> JSONValue {
        let reply = await read(path, level)
        if reply.status == 404 { return .null }
        return reply.status == 200 ? reply[key] : .string(reply.summary)
    }

    /// - Parameter field: The field to return, or nil for the whole memory.
    /// - Returns: Null if the memory does not exist.
    func memory(_ id: String, _ field: String? = nil, _ level: ReadLevel = .linearizable) async -> JSONValue {
        let found = await value("/api/v1/memories/\(id)", "memory", level)
        guard let field, found.objectValue != nil else { return found }
        return found[field] ?? .null
    }

    /// Returns the given fields of a memory as an array.
    func memory(_ id: String, _ fields: [String]) async -> JSONValue {
        let found = await memory(id)
        guard found.objectValue != nil else { return found }
        return .array(fields.map { found[$0] ?? .null })
    }

    /// Returns the sorted titles of all memories in a namespace.
    func titles(in namespace: String = CaseNode.namespace, _ level: ReadLevel = .linearizable) async -> JSONValue {
        let rows = await value("/api/v1/memories?limit=1000&namespace=\(namespace)", "memories", level)
        guard let rows = rows.arrayValue else { return rows }
        return .array(rows.compactMap { $0["title"]?.stringValue }.sorted().map { .string($0) })
    }
}
