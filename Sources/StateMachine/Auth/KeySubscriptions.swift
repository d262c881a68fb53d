/// A webhook goes on reading for whoever made it, so it ends with their key.
extension ApplyContext {
    func tieToKey(subscription id: String) throws(StoreError) {
        guard let permit = admission.permit else { return }
        try put(.keySubscriptions, [.text(id), .integer(permit.id.number)])
        subscriptionsCheckNanoseconds = .min
    }

    func moveSubscriptions(from old: KeyID, to new: KeyID) throws(StoreError) {
        for tie in try ties() where tie.key == old {
            try update(.keySubscriptions, [.text(tie.id), .integer(new.number)])
        }
    }

    /// This runs before every command, so nothing that is stored after the end of a key is told to its webhooks. The
    /// remembered time only spares the query: a node that has just started looks earlier, and finds nothing to end.
    func endSubscriptionsOfEndedKeys() throws(StoreError) {
        guard keys.mode != .open, entryTime >= subscriptionsCheckNanoseconds else { return }
        subscriptionsCheckNanoseconds = .max
        for tie in try ties() {
            if let key = keys.permits[tie.key]?.key, !key.isRevoked,
                key.isLive(at: entryTime) || !isBelievable(cutOff: Timestamp.text(nanoseconds: key.endNanoseconds))
            {
                subscriptionsCheckNanoseconds = min(subscriptionsCheckNanoseconds, key.endNanoseconds)
            } else {
                _ = try unsubscribe(UnsubscribeCommand(id: tie.id))
            }
        }
    }

    private func ties() throws(StoreError) -> [(id: String, key: KeyID)] {
        try rows("SELECT subscription_id, key_id FROM key_subscriptions ORDER BY 1", []) {
            ($0.text(0), KeyID(number: $0.int64(1)))
        }
    }
}
