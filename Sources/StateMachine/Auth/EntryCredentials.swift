// Keeps the credential of each entry that made a change, for the audit log.

extension ApplyContext {
    func recordCredential() throws(StoreError) {
        guard let credential = entry.auth.credential, credential.kind != .keyless || credential.address != nil else {
            return
        }
        // The change itself names a token's agent, so its claims are left out.
        let kept = Credential(credential.kind, address: credential.address)
        try insert(.entryCredentials, [.integer(Int64(bitPattern: index)), kept.stored])
    }

    /// Removes the credentials of entries before the one that made this change. That entry may have later changes, so
    /// its credential is removed next time.
    func removeCredentials(before change: Int64) throws(StoreError) {
        guard meta.has(.accessKeys) else { return }
        let old = try rows(
            "SELECT entry_index FROM askers WHERE entry_index < ?1 ORDER BY 1",
            [.integer(change >> Change.sequenceBits)]
        ) { $0.int64(0) }
        for index in old { try remove(.entryCredentials, key: [.integer(index)]) }
    }
}
