// What erasures and purges mean for the other stores of a federation.

extension StoreReader {
    /// Replaces the rows of erased and purged memories by their times, so that their texts do not enter the log.
    /// - Returns: Also their counts. A row that was revived after its removal is skipped, and any other is a no-op.
    func withoutRefusedRows(_ push: PeerPush) throws(StoreError) -> (PeerPush, PushReport) {
        let refused = try refusedRows(among: push.memories, revivals: push.revivalTimes)
        let ids = Set(refused.map(\.id))
        var rest = push
        rest.memories.removeAll { ids.contains($0.id) }
        rest.revivalTimes = push.revivalTimes.filter { !ids.contains($0.id) } + refused
        var report = PushReport()
        for row in refused {
            let isLater = try row.nanoseconds > presenceTime(of: row.id)?.nanoseconds ?? .min
            if isLater, !push.archives.contains(row.id) { report.skipped += 1 } else { report.noop += 1 }
        }
        return (rest, report)
    }

    /// Returns lines that name the other stores which may still have an erased text.
    /// - Parameter arguments: Those of the `mneme erase` that erases it there.
    func warningsOfPeers(erasing arguments: [String]) throws(StoreError) -> [String] {
        let command = ["mneme", "erase"] + arguments
        let named = try peers().map {
            "not erased: the peer \($0.address) gets only a deletion, and may still have the text. "
                + "If it is a Mneme store, run: " + (command + ["--endpoints", $0.address]).shellCommand
        }
        let senders = try senders().prefix(10).joined(separator: ", ")
        if senders.isEmpty { return named }
        // A push does not show whether its sender is one of the peers.
        guard named.isEmpty else {
            return named + ["If other stores send to this one, erase it there too. It has synced with: \(senders)"]
        }
        return [
            "not erased: the stores that have synced with this one as \(senders) may still have the text. "
                + "On each that is a Mneme store, run: \(command.shellCommand)"
        ]
    }
}
