/// Checks the requester's key permissions again when a pending action is approved. Approval satisfies the policy but
/// grants no permission, and while the action waited, the key may have been revoked, or the memory moved or made a
/// namespace's standard (its instructions and policy).
extension ApplyContext {
    /// Accepts any key of the requester, so that a pending action survives a key rotation or the expiry of a
    /// short-lived key. A request that was made with a token is checked against the keys that vouch for it instead.
    func reauthorize(pending request: GovernedCommand, token: PendingToken?) throws(StoreError) -> Outcome? {
        let permits = keys.permits.values.compactMap { (permit) -> Permit? in
            if let token { return token.permit(under: permit) }
            return !permit.key.kind.signsTokens && permit.key.agentID.hasSameBytes(as: request.caller) ? permit : nil
        }
        guard !permits.isEmpty || token != nil else { return nil }
        let (written, replaced) = try effect(of: request.action)
        let governed: [String] = try rows(
            "SELECT namespace FROM standards WHERE standard_id = ?1", [.optional(replaced?.id)]
        ) { $0.text(0) }
        let requestedAt = Timestamp.parse(request.at) ?? entry.time
        for permit in permits where !permit.key.isRevoked && permit.key.expiryNanoseconds > requestedAt {
            let mayWrite = written.allSatisfy { permit.may(.write, in: $0) }
            if mayWrite, governed.allSatisfy({ permit.may(.admin, in: $0) }) { return nil }
        }
        return .denied(
            reason: "\(Permit.denialPrefix)'\(request.caller)' asked for this, and has no right to it any more")
    }

    private func effect(of action: GovernedCommand.Action) throws(StoreError) -> ([String], replaced: Memory?) {
        switch action {
        case .store(let store):
            return ([store.namespace], try memory(equivalentTo: store.namespace, store.title)?.memory)
        case .delete(let delete):
            guard let target = try memory(id: delete.id)?.memory else { return ([], nil) }
            return ([target.namespace], target)
        case .update(let update):
            guard let target = try memory(id: update.id)?.memory else { return ([], nil) }
            return ([target.namespace, update.namespace ?? target.namespace], target)
        case .promote(let promotion):
            let live = try memory(id: promotion.id)?.memory
            let archived = try archivedRow(promotion.id)?.memory
            guard let source = live ?? archived else { return ([], nil) }
            guard let above = promotion.toNamespace else { return ([source.namespace], nil) }
            return ([source.namespace, above], try memory(equivalentTo: above, source.title)?.memory)
        }
    }
}
