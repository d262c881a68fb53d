import MnemeStore

/// Guards the standards of a peer that applies them in order of arrival, as v0.6.3 does.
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

    let peer: PeerContext
    let delivery: PushDelivery
    var lookup: PeerLookup { PeerLookup(client: peer.client, delivery: delivery) }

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
            case .send:
                if replaceable == .earlierState { await logReplaced(found, by: item) }
                allowed.append(item)
            case .omit: break
            case .reject(let reason): withheld += item.deadLetters(reason.storedText)
            }
        }
        return withheld + (try await delivery.afterReads.deliver(allowed))
    }

    private func decide(
        _ namespace: String, _ replaceable: PushItem.Replaceable, _ found: PeerStandard
    ) async throws(PeerFailure) -> Decision {
        try await peer.read { (reader) throws(StoreError) -> Decision in
            switch (replaceable, found) {
            case (.nothingAfterRename, .denied): return .omit
            case (.nothing, .absent):
                return try reader.standardBinding(of: namespace) == nil ? .omit : .reject(.standardConflict)
            case (.nothing, .memory(let id)), (.nothingAfterRename, .memory(let id)):
                return try reader.isStandard(id, of: namespace) ? .omit : .reject(.standardConflict)
            case (.nothing, _), (.nothingAfterRename, _): return .reject(.standardConflict)
            case (_, .readFailed): return .reject(.standardUnread)
            // A peer that denies reads would otherwise get the namespace's memories without their policy.
            case (_, .absent), (_, .denied): return .send
            case (.absence, .memory): return .omit
            case (.earlierState, .memory(let id)):
                return try reader.wasEverStandard(id, of: namespace) ? .send : .reject(.standardConflict)
            }
        }
    }

    private func standard(of namespace: String) async throws(PeerFailure) -> PeerStandard {
        do throws(PeerLookup.Failure) {
            return try await lookup.standardID(of: namespace).map { .memory(id: $0) } ?? .absent
        } catch {
            switch error {
            case .denied: return .denied
            case .unreadable: return .readFailed
            case .peer(let failure): throw failure
            }
        }
    }

    /// A peer that returned to an earlier state looks like one that is behind, so the log says how to undo the change.
    private func logReplaced(_ found: PeerStandard, by item: PushItem) async {
        let namespace = item.id
        var previous: String
        switch found {
        case .absent: previous = "it had none"
        case .denied, .readFailed: previous = "its own is unknown, because it denies reads"
        case .memory(let id):
            previous = "it had \(id)"
            do throws(PeerLookup.Failure) {
                let standard = try await lookup.inheritedStandards(of: namespace).first { $0.namespace == namespace }
                if let parent = standard?.parent { previous += " with the parent \(parent)" }
            } catch {
                previous += " with an unknown parent"
            }
        }
        let action = item.list == .clears ? "clearing" : "setting"
        peer.notice("\(action) the standard of \(namespace) at peer \(peer.address): \(previous)")
    }
}
