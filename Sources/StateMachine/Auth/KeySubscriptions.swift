/// Ends a webhook subscription when its creator's key expires or is revoked, because the webhook keeps reading on that
/// agent's behalf. A wrong clock can expire a key, so that only suspends the subscription until the `TrustedTime` agrees.
extension ApplyContext {
    func tieToKey(subscription id: String) throws(StoreError) {
        guard let permit = entry.auth.permit else { return }
        try put(.keySubscriptions, [.text(id), .integer(permit.id.number)])
        subscriptionsCheckNanoseconds = .min
    }

    func moveSubscriptions(from old: KeyID, to new: KeyID) throws(StoreError) {
        for tie in try ties() where tie.key == old {
            try update(.keySubscriptions, [.text(tie.id), .integer(new.number)])
        }
    }

    /// It runs before every command, so that nothing stored after a key was revoked reaches its webhooks.
    func removeSubscriptionsOfInactiveKeys() throws(StoreError) {
        try removeSubscriptions(ofKeysEndedBy: meta.has(.expirySuspendsWebhooks) ? .min : entry.time)
    }

    /// Removes the subscriptions of revoked keys, and of those that have expired by this time. Returns their number.
    ///
    /// `subscriptionsCheckNanoseconds` only saves the query and cannot make replicas differ: a restarted node runs the
    /// query earlier, but finds nothing to remove.
    @discardableResult
    func removeSubscriptions(ofKeysEndedBy time: Int64) throws(StoreError) -> Int {
        guard keys.mode != .open, time >= subscriptionsCheckNanoseconds else { return 0 }
        subscriptionsCheckNanoseconds = .max
        let countBefore = subscriptionsCount
        for tie in try ties() {
            if let key = keys.permits[tie.key]?.key, !key.isRevoked,
                key.isActive(at: time) || !isPlausible(cutoff: Timestamp.text(nanoseconds: key.expiryNanoseconds))
            {
                subscriptionsCheckNanoseconds = min(subscriptionsCheckNanoseconds, key.expiryNanoseconds)
            } else {
                _ = try unsubscribe(UnsubscribeCommand(id: tie.id))
            }
        }
        return Int(countBefore - subscriptionsCount)
    }

    private func ties() throws(StoreError) -> [(id: String, key: KeyID)] {
        try rows("SELECT subscription_id, key_id FROM key_subscriptions ORDER BY 1", []) {
            ($0.text(0), KeyID(number: $0.int64(1)))
        }
    }
}
