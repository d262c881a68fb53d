import JSON
import MnemeHTTPClient
import StateMachine
import Synchronization

/// Keeps a resent standard from replacing a later policy at a peer that applies standards in order of arrival, as
/// v0.6.3 and feature levels below 14 do.
///
/// No route tells when a peer's standard was set, but that cannot have been before its memory was created. A peer may
/// offer only the sync routes, so these reads must never stop the replication to one that accepts pushes.
final class StandardFilter: Sendable {
    /// After this many failed reads in a row beside successful pushes, the peer is no longer asked.
    private static let failuresMax = 3

    private let peer: PeerContext
    private let delivery: PushDelivery
    /// The responses for undelivered items, by namespace and target. They let retries advance under a rate limit.
    private let documents = Mutex<[String: [String: JSONValue]]>([:])
    private let failures = Atomic(0)

    init(_ peer: PeerContext, delivery: PushDelivery) {
        self.peer = peer
        self.delivery = delivery
    }

    /// Delivers the items, except resent standards and clears that are older than the memory of the peer's standard.
    func deliver(_ items: [PushItem]) async throws(PeerFailure) -> [DeadLetter] {
        var current: [PushItem] = []
        for item in items where try await !isOutdated(item) { current.append(item) }
        let deadLetters = try await delivery.deliver(current)
        for item in items where item.originalTime != nil { documents.withLock { $0[item.id] = nil } }
        return deadLetters
    }

    private func isOutdated(_ item: PushItem) async throws(PeerFailure) -> Bool {
        guard let own = item.originalTime else { return false }
        let standard = try await read("/api/v1/namespaces?namespace=" + PeerPageReader.escaped(item.id), for: item.id)
        guard let id = standard["standard_id"]?.stringValue else { return false }
        let found = try await read("/api/v1/memories/" + PeerPageReader.escaped(id), for: item.id)
        guard let text = found["memory"]?["created_at"]?.stringValue, let created = Timestamp.parse(text) else {
            return false
        }
        // The presence time is the later one if the change replaced one from a fast clock. An import can carry a date
        // in the future, which would otherwise outrank every change.
        return max(own, item.presenceTime?.nanoseconds ?? 0) < created && created <= peer.nowNanoseconds()
    }

    /// Returns null if the peer does not tell.
    private func read(_ target: String, for namespace: String) async throws(PeerFailure) -> JSONValue {
        if let known = documents.withLock({ $0[namespace]?[target] }) { return known }
        guard failures.load(ordering: .relaxed) < Self.failuresMax else { return .null }
        let response: HTTPResponse
        do throws(ExchangeError) { response = try await peer.client.get(target) } catch {
            throw try await countedFailure("\(error)")
        }
        guard response.status < 500 else { throw try await countedFailure("status \(response.status)") }
        guard response.status != 429 else {
            throw PeerFailure(description: "responded with status 429", retryAfterSeconds: response.retryAfterSeconds)
        }
        let document = response.json ?? .null
        documents.withLock { $0[namespace, default: [:]][target] = document }
        failures.store(0, ordering: .relaxed)
        return document
    }

    /// An outage of the whole peer does not count, because the read is most needed after one.
    private func countedFailure(_ cause: String) async throws(PeerFailure) -> PeerFailure {
        if try await delivery.acceptsEmptyPush() { failures.add(1, ordering: .relaxed) }
        return PeerFailure(description: "cannot read a namespace's standard: \(cause)")
    }
}
