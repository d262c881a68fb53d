import Client
import HistoryCheckers
import JSON

/// A client beside one node.
///
/// Each request is recorded in the history and has its own connection, so that two can be under way at once. A write is
/// repeated only on request.
struct CaseNode: Sendable {
    /// Longer than any node takes to say that it cannot.
    private static let answerLimit = Duration.seconds(15)
    private static let patience = Duration.seconds(20)
    static let namespace = "cases"

    /// A, B, C or D.
    let name: String
    let place: Int
    let bed: TestBed

    /// - Parameters:
    ///   - path: with its query.
    ///   - key: makes a write one that can be repeated.
    ///   - limit: after which the client goes away.
    func send(
        _ method: String, _ path: String, _ body: JSONValue? = nil, headers: [String: String] = [:],
        key: String? = nil, within limit: Duration = CaseNode.answerLimit
    ) async -> CaseReply {
        let lines = headers.sorted { $0.key < $1.key }.map { ClientRequest.Header($0.key, $0.value) }
        let request = ClientRequest(
            method: method, target: path, headers: lines, body: body?.encoded(), idempotencyKey: key)
        var event = Event(
            process: bed.uniqueNumber(), nanoseconds: 0, kind: .invoke, function: "\(method) \(path)", key: key,
            value: body ?? .null, node: bed.database.name(of: place))
        bed.recorder.note(event)
        let begun = ContinuousClock.now
        let reply = CaseReply("\(method) \(path) at \(name)", begun: begun, await exchange(request, limit))
        event.kind = reply.isSuccess ? .ok : reply.status == nil || reply.status == 503 ? .info : .fail
        (event.value, event.index) = (reply.body, reply.index)
        if !reply.isSuccess { event.error = reply.summary }
        bed.recorder.note(event)
        return reply
    }

    private func exchange(_ request: ClientRequest, _ limit: Duration) async -> Result<HTTPResponse, ExchangeError> {
        // After Ctrl-C nothing new is begun, so that the case ends soon.
        guard !Task.isCancelled else { return .failure(.connectFailed("the run was interrupted")) }
        do throws(ExchangeError) {
            return .success(try await NodeConnection(bed.database.endpoint(of: place)).send(request, within: limit))
        } catch {
            return .failure(error)
        }
    }

    /// A write that is sent again, under the same key, until the cluster says what became of it.
    func sendUntilKnown(
        _ method: String, _ path: String, _ body: JSONValue? = nil, key: String
    ) async -> CaseReply {
        await patiently { await send(method, path, body, key: key) }
    }

    private func patiently(_ ask: () async -> CaseReply) async -> CaseReply {
        let deadline = ContinuousClock.now + CaseNode.patience
        while true {
            let reply = await ask()
            guard reply.isTemporary, ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                return reply
            }
        }
    }

    // MARK: memories

    /// - Parameter fields: beside title and namespace.
    func store(
        _ title: String, _ fields: JSONValue = [:], key: String? = nil, within limit: Duration = CaseNode.answerLimit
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

    /// - Returns: the id of a memory that was certainly stored.
    func create(_ title: String, _ fields: JSONValue = [:]) async throws(CaseFailure) -> String {
        let reply = try await store(title, fields).expect(201)
        guard let id = reply["id"].stringValue else { throw .broken("\(reply.question) gave no id: \(reply.summary)") }
        return id
    }

    func update(_ id: String, _ fields: JSONValue, headers: [String: String] = [:]) async -> CaseReply {
        await send("PUT", "/api/v1/memories/\(id)", fields, headers: headers)
    }

    func delete(_ id: String) async -> CaseReply { await send("DELETE", "/api/v1/memories/\(id)") }

    // MARK: reads

    /// Reads, and asks again while nobody can answer. What the node has at the moment comes at once.
    func read(_ path: String, _ level: ReadLevel = .linearizable) async -> CaseReply {
        let headers = ["X-Consistency": level.rawValue]
        if level == .stale { return await send("GET", path, headers: headers) }
        return await patiently { await send("GET", path, headers: headers) }
    }

    /// - Returns: a member of the answer, null where there is nothing, or the words of a failure.
    func value(_ path: String, _ key: String, _ level: ReadLevel = .linearizable) async -> JSONValue {
        let reply = await read(path, level)
        if reply.status == 404 { return .null }
        return reply.status == 200 ? reply[key] : .string(reply.summary)
    }

    /// - Parameter field: nil gives the whole memory.
    /// - Returns: null when there is no such memory.
    func memory(_ id: String, _ field: String? = nil, _ level: ReadLevel = .linearizable) async -> JSONValue {
        let found = await value("/api/v1/memories/\(id)", "memory", level)
        guard let field, found.objectValue != nil else { return found }
        return found[field] ?? .null
    }

    /// Some members of a memory, as a list.
    func memory(_ id: String, _ fields: [String]) async -> JSONValue {
        let found = await memory(id)
        guard found.objectValue != nil else { return found }
        return .array(fields.map { found[$0] ?? .null })
    }

    /// Titles of all memories of a namespace, in order.
    func titles(in namespace: String = CaseNode.namespace, _ level: ReadLevel = .linearizable) async -> JSONValue {
        let rows = await value("/api/v1/memories?limit=1000&namespace=\(namespace)", "memories", level)
        guard let rows = rows.arrayValue else { return rows }
        return .array(rows.compactMap { $0["title"]?.stringValue }.sorted().map { .string($0) })
    }
}
