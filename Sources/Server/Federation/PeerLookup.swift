import JSON
import MnemeHTTPClient
import MnemeStore

/// Reads a peer's links and standards through its client routes, because the sync routes serve only memories.
struct PeerLookup: Sendable {
    enum Failure: Error {
        /// The peer permits only the sync routes.
        case denied
        /// The read failed, although the peer accepts pushes.
        case unreadable
        case peer(PeerFailure)
    }

    struct Standard {
        var namespace: String
        var memoryID: String
        /// The explicit parent. No route shows that of a namespace with a `/`, or the parent `*`.
        var parent: String?
    }

    struct Row {
        var namespace: String
        var title: String
        var hasPolicy: Bool
        var links: [JSONValue]
    }

    let client: PeerClient
    let delivery: PushDelivery

    func standardID(of namespace: String) async throws(Failure) -> String? {
        let body = try await get("/namespaces?namespace=" + PeerPageReader.escaped(namespace))
        guard let id = body["standard_id"] else { throw .denied }
        return id.stringValue
    }

    /// Returns the standards of a namespace and of those that it inherits from, including `*`.
    func inheritedStandards(of namespace: String) async throws(Failure) -> [Standard] {
        let body = try await get("/namespaces?inherit=true&namespace=" + PeerPageReader.escaped(namespace))
        guard let entries = body["standards"]?.arrayValue else { throw .denied }
        let chain = (body["chain"]?.arrayValue ?? []).compactMap(\.stringValue).filter { $0 != "*" }
        return entries.compactMap { entry in
            guard let name = entry["namespace"]?.stringValue, let id = entry["standard_id"]?.stringValue else {
                return nil
            }
            let parent = name.contains("/") ? nil : zip(chain, chain.dropFirst()).first { $1 == name }?.0
            return Standard(namespace: name, memoryID: id, parent: parent)
        }
    }

    /// Returns the namespaces that have memories.
    func namespaces() async throws(Failure) -> [String] {
        guard let entries = try await get("/namespaces")["namespaces"]?.arrayValue else { throw .denied }
        return entries.compactMap { $0["namespace"]?.stringValue }
    }

    /// Returns nil if the peer has no live memory with this id.
    func row(id: String) async throws(Failure) -> Row? {
        let body = try await get("/memories/" + PeerPageReader.escaped(id))
        if body["error"] == "not found" { return nil }
        guard let memory = body["memory"], let namespace = memory["namespace"]?.stringValue,
            let title = memory["title"]?.stringValue, let links = body["links"]?.arrayValue
        else { throw .denied }
        // The route also accepts the prefix of another id.
        guard memory["id"]?.stringValue == id else { return nil }
        return Row(
            namespace: namespace, title: title, hasPolicy: memory["metadata"]?["governance"] != nil, links: links)
    }

    /// - Throws: `Failure.peer` only if pushes fail too, so that a failing read never stops the replication.
    private func get(_ path: String) async throws(Failure) -> JSONValue {
        do throws(PeerFailure) {
            do throws(PeerFailure) {
                return try await PeerFailure.retryingOnce { () async throws(PeerFailure) in try await getOnce(path) }
            } catch {
                guard try await delivery.emptyPushReport() != nil else { throw error }
            }
        } catch {
            throw .peer(error)
        }
        throw .unreadable
    }

    private func getOnce(_ path: String) async throws(PeerFailure) -> JSONValue {
        let response: HTTPResponse
        do throws(ExchangeError) { response = try await client.get("/api/v1" + path) } catch {
            throw PeerFailure(description: "\(error)")
        }
        guard response.status < 500, !HTTPResponse.transientClientErrors.contains(response.status) else {
            throw PeerFailure(response)
        }
        if let body = response.json { return body }
        guard response.status != 200 else { throw PeerFailure(description: "the response is not JSON") }
        return .null
    }
}
