// Orders the changes of a namespace's standard between Mneme stores, so that a late push or a full copy cannot bring
// back an earlier policy.
//
// Each namespace has one `PresenceTime` for setting and clearing its standard. Each of these gets a later time than the
// state that it replaces. The removal of the standard's memory needs no time here, because it reaches the peers itself.

extension PresenceTime {
    /// The id under which the time of a namespace's standard is stored and sent. It contains a hash, because a
    /// namespace can be longer than an id.
    package static func id(ofStandard namespace: String) -> String {
        "standard:" + Array(namespace.utf8).withUnsafeBytes { SHA256Digest.hexadecimal(of: $0) }
    }

    /// The id under which a store records that it replaced or cleared this standard. It is not sent to peers.
    package static func id(ofFormerStandard memoryID: String, in namespace: String) -> String {
        id(ofStandard: namespace + "\u{1F}" + memoryID)
    }
}

extension Database {
    /// A standard that was set before the store had peers has only the time in its row.
    package func standardTime(of namespace: String) throws(StoreError) -> Int64? {
        if let time = try presenceTime(of: PresenceTime.id(ofStandard: namespace)) { return time }
        let text = try row("SELECT updated_at FROM standards WHERE namespace = ?1", [.text(namespace)]) { $0.text(0) }
        return text.flatMap { Timestamp.parse($0) }
    }
}

extension ApplyContext {
    /// Call this before a standard is set or cleared.
    func advanceStandardTime(of namespace: String) throws(StoreError) {
        guard meta.has(.laterStandardWins) else { return }
        let id = PresenceTime.id(ofStandard: namespace)
        guard try database.presenceTime(of: id) != nil || isFederated else { return }
        let next = min(try database.standardTime(of: namespace) ?? 0, Int64.max - 1) + 1
        // A peer's change does not get its arrival time, which would hide changes that were made while it was in transit.
        try setPresenceTime(PresenceTime(id: id, nanoseconds: entry.origin == nil ? max(entry.time, next) : next))
        guard let former = try standard(of: namespace)?.memoryID else { return }
        let formerID = PresenceTime.id(ofFormerStandard: former, in: namespace)
        try setPresenceTime(PresenceTime(id: formerID, nanoseconds: entry.time))
    }

    /// Merges the standards that a peer has set or cleared. A change without a time always applies, as in v0.6.3.
    func mergeStandards(_ command: PushCommand, _ report: inout PushReport) throws(StoreError) {
        for standard in command.standards {
            let time = pushedTime(of: standard.namespace, in: command.revivalTimes)
            if try isOutdated(time, for: standard.namespace) {
                report.noop += 1
            } else if try mergeStandard(standard, at: command.at, &report), let time {
                try setPresenceTime(time)
            }
        }
        for namespace in command.clears {
            let time = pushedTime(of: namespace, in: command.removalTimes)
            guard try !isOutdated(time, for: namespace) else {
                report.noop += 1
                continue
            }
            if case .counted(1) = try clearStandard(ClearStandardCommand(namespace: namespace)) {
                report.clears += 1
                report.changed += 1
            } else {
                report.noop += 1
            }
            if let time { try setPresenceTime(time) }
        }
    }

    private func pushedTime(of namespace: String, in times: [PresenceTime]) -> PresenceTime? {
        guard meta.has(.laterStandardWins) else { return nil }
        let id = PresenceTime.id(ofStandard: namespace)
        return times.first { $0.id.hasSameBytes(as: id) }
    }

    private func isOutdated(_ time: PresenceTime?, for namespace: String) throws(StoreError) -> Bool {
        guard let time, let known = try database.standardTime(of: namespace) else { return false }
        return time.nanoseconds < known
    }

    /// - Returns: false if the standard was skipped.
    private func mergeStandard(
        _ standard: ImportedStandard, at: String, _ report: inout PushReport
    ) throws(StoreError) -> Bool {
        let memoryID = try localID(of: standard.memoryID)
        guard try memory(id: memoryID) != nil, !standard.parent.hasSameBytes(as: standard.namespace) else {
            report.skipped += 1
            return false
        }
        report.standards += 1
        var parent = standard.parent
        if parent == nil { parent = try detectedParent(of: standard.namespace) }
        if let known = try self.standard(of: standard.namespace), known.memoryID.hasSameBytes(as: memoryID),
            known.parent.hasSameBytes(as: parent)
        {
            return true
        }
        try bindStandard(standard.namespace, to: memoryID, parent: parent, at: at)
        report.changed += 1
        return true
    }
}
