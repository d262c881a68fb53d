import MnemeHTTPClient
import Retry
import StateMachine

/// Guards the standards of a peer that applies them in order of arrival, as v0.6.3 and feature levels below 14 do.
///
/// A standard that is sent outside the change stream replaces only what its `PushItem.Replaceable` allows, which is never
/// a standard that only the peer has had. Other differences become dead letters, so that an operator sees them. No
/// clock takes part, because no route tells when a peer's standard was set.
///
/// A peer that denies reads is the exception: it gets every standard that it may lack, whichever one it has.
struct StandardFilter: Sendable {
    private enum PeerStandard {
        case absent
        case memory(id: String)
        /// The peer permits only the sync routes.
        case denied
        case readFailed
    }

    private enum Decision {
        case send
        case omit
        case reject(PushRejection)
    }

    private static let retryAfterSecondsMax: Int64 = 5

    let peer: PeerContext
    let delivery: PushDelivery

    /// - Returns: Dead letters for the items that were withheld, or that the peer rejected.
    func deliver(_ items: [PushItem]) async throws(PeerFailure) -> [DeadLetter] {
        let resent = items.filter { $0.replaceable != nil }
        guard !resent.isEmpty else { return try await delivery.deliver(items) }
        var isOrdered = false
        if resent.allSatisfy({ $0.presenceTime != nil }) {
            isOrdered = try await delivery.emptyPushReport()?["orders_standards"] == true
        }
        var allowed: [PushItem] = []
        var withheld: [DeadLetter] = []
        var found = PeerStandard.absent
        for item in items {
            guard !isOrdered, let replaceable = item.replaceable else {
                allowed.append(item)
                continue
            }
            switch found {
            // More reads could each take a whole timeout.
            case .readFailed: break
            default: found = try await standard(of: item.id)
            }
            switch try await decide(item.id, replaceable, found) {
            case .send: allowed.append(item)
            case .omit: break
            case .reject(let reason): withheld += item.deadLetters(reason.storedText)
            }
        }
        return withheld
            + (try await retryingOnce { () async throws(PeerFailure) in try await delivery.deliver(allowed) })
    }

    private func decide(
        _ namespace: String, _ replaceable: PushItem.Replaceable, _ found: PeerStandard
    ) async throws(PeerFailure) -> Decision {
        try await peer.read { (reader) throws(StoreError) -> Decision in
            switch (replaceable, found) {
            case (.nothing, .absent):
                return try reader.standardBinding(of: namespace) == nil ? .omit : .reject(.standardConflict)
            case (.nothing, .memory(let id)):
                return try reader.isStandard(id, of: namespace) ? .omit : .reject(.standardConflict)
            case (.nothing, _): return .reject(.standardConflict)
            case (_, .readFailed): return .reject(.standardUnread)
            // A peer that denies reads would otherwise get the namespace's memories without their policy.
            case (_, .absent), (_, .denied): return .send
            case (.absence, .memory): return .omit
            case (.earlierState, .memory(let id)):
                return try reader.wasEverStandard(id, of: namespace) ? .send : .reject(.standardConflict)
            }
        }
    }

    /// - Throws: `PeerFailure` only if pushes fail too, so that a failing read never stops the replication.
    private func standard(of namespace: String) async throws(PeerFailure) -> PeerStandard {
        do throws(PeerFailure) {
            return try await retryingOnce { () async throws(PeerFailure) in try await read(namespace) }
        } catch {
            guard try await delivery.emptyPushReport() != nil else { throw error }
            return .readFailed
        }
    }

    private func read(_ namespace: String) async throws(PeerFailure) -> PeerStandard {
        let response: HTTPResponse
        do throws(ExchangeError) {
            response = try await peer.client.get("/api/v1/namespaces?namespace=" + PeerPageReader.escaped(namespace))
        } catch {
            throw PeerFailure(description: "\(error)")
        }
        guard response.status < 500, !HTTPResponse.transientClientErrors.contains(response.status) else {
            throw PeerFailure(
                description: "responded with status \(response.status)", retryAfterSeconds: response.retryAfterSeconds)
        }
        if response.status == 200, response.json == nil { throw PeerFailure(description: "the response is not JSON") }
        guard let id = response.json?["standard_id"] else { return .denied }
        return id.stringValue.map { .memory(id: $0) } ?? .absent
    }

    /// Under a rate limit, a page that started over would spend every permitted request on its first reads.
    private func retryingOnce<Value>(
        _ request: () async throws(PeerFailure) -> Value
    ) async throws(PeerFailure) -> Value {
        do throws(PeerFailure) { return try await request() } catch {
            await Task.pause(for: .seconds(min(error.retryAfterSeconds ?? 1, Self.retryAfterSecondsMax)))
            return try await request()
        }
    }
}
