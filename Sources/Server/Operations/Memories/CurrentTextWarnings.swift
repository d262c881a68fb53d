/// Tells a writer which other memories its write has made current or outdated.
extension MemoryOperations {
    /// Warns if a write has changed which text of a fact is current, and that was not its purpose.
    func warnOfCurrentText(after envelope: CommandEnvelope, _ committed: Committed, _ caller: Caller) async {
        guard let warnings = caller.warnings, caller.permissions.contains(.read) else { return }
        var isBrief = false
        switch (envelope.command, committed.outcome) {
        case (.governed, .stored) where !mayHaveDisplaced(committed.outcome): return
        case (.storeBatch, .storedBatch(let outcomes)) where outcomes.contains(where: mayHaveDisplaced): break
        case (.governed, _): isBrief = true
        case (.archive, _), (.forget, _), (.consolidate, _), (.erase, _), (.restore, _), (.revert, _), (.decide, _):
            break
        default: return
        }
        let now = now().text
        let change = await readIfPossible("current text", caller, isBrief: isBrief) { (reader) throws(StoreError) in
            try reader.currentTextChange(atIndex: reader.firstIndex(of: envelope) ?? committed.index, now: now)
        }
        if let names = Self.subject(change?.currentAgain ?? []) {
            warnings.add("A correction was removed, so \(names) current again; remove that too if it is wrong.")
        }
        if let names = Self.subject(change?.displaced ?? []) {
            warnings.add("This text is now the current one, so \(names) outdated.")
        }
    }

    /// A store displaces another memory only by writing a link. No read may follow the other stores, because it would
    /// commit the transaction that they share.
    private func mayHaveDisplaced(_ outcome: Outcome) -> Bool {
        guard case .stored(_, let version, let isNew) = outcome else { return false }
        return !isNew && version <= service.lastLinkVersion()
    }

    private static func subject(_ ids: [String]) -> String? {
        guard !ids.isEmpty else { return nil }
        let named = ids.prefix(CurrentTextChange.idsMax).joined(separator: ", ")
        return named + (ids.count > CurrentTextChange.idsMax ? " and others" : "") + (ids.count == 1 ? " is" : " are")
    }
}
