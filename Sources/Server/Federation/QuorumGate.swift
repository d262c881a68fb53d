import MnemeStore
import Service

/// Delays the response to a write until a quorum of federated stores has it.
///
/// As in ai-memory v0.6.3, this store counts toward the quorum, and a missed quorum is reported with v0.6.3's reasons.
/// The wait ends at the quorum timeout. The write is committed locally whatever the peers do, so the response must
/// never claim that it did not happen.
struct QuorumGate: Sendable {
    let options: FederationOptions
    let monitor: PeerProgressMonitor

    /// Waits until enough peers have acknowledged the changes of a log entry, all peers have responded or failed, or
    /// the timeout expires.
    /// - Parameter index: The index of an entry that this node has applied.
    func wait(forIndex index: UInt64) async -> QuorumStatus {
        let needed = options.quorumWrites
        // v0.6.3 waits for the first peer even with a quorum of 1, and for the full timeout if that peer hangs. Mneme
        // does not.
        guard needed > 1 else { return QuorumStatus(got: 1, needed: needed) }
        let addresses = options.peers.map(\.text)
        // A write just after bootstrap is not in the change stream, and reaches a peer only through the initial copy of
        // the whole store. A peer that has accepted nothing is at position zero, so zero must not satisfy the wait.
        let newest = max(1, monitor.current.lastChange)
        // The range of the entry's changes. If it made none, wait for the newest change.
        let end = min(newest, Change.number(index: index + 1) - 1)
        let begin = min(newest, Change.number(index: index))
        @Sendable func count(_ progress: PeerProgress) -> (acks: Int, decided: Int) {
            let positions = addresses.compactMap { progress.peers[$0] }
            let caughtUp = positions.filter { $0.acked >= end }
            let acks = caughtUp.count { position in !position.rejected.contains(where: { $0 >= begin && $0 <= end }) }
            return (acks, caughtUp.count + positions.count { $0.acked < end && $0.failed >= begin })
        }
        let found = await monitor.wait(milliseconds: options.quorumTimeoutMilliseconds) { progress in
            let (acks, decided) = count(progress)
            return 1 + acks >= needed || decided == addresses.count
        }
        let (acks, _) = count(found ?? monitor.current)
        guard 1 + acks < needed else { return QuorumStatus(got: 1 + acks, needed: needed) }
        // These are v0.6.3's reasons, which are swapped: peers that refuse immediately are reported as "timeout".
        let reason = found == nil && acks == 0 ? "unreachable" : "timeout"
        return QuorumStatus(got: 1 + acks, needed: needed, missReason: reason)
    }
}

extension Command {
    /// Whether v0.6.3 pushes this kind of write to its peers before it responds.
    var waitsForPeers: Bool {
        switch self {
        case .store, .storeBatch, .update, .delete, .governed, .decide, .link, .setStandard, .clearStandard,
            .registerAgent, .archive, .restore, .consolidate, .subscribe, .signedLink:
            true
        case .lease, .ageLeases, .endLeases: false
        case .writeRecords, .importRecords, .eraseRecords, .renewRecords, .collectRecords, .setRecordPassages: false
        case .revert, .correct, .remember: true
        case .erase, .removeRequest, .reportScrub, .retention, .capacity, .trimHistory: false
        case .touch, .setRegister, .unlink, .invalidate, .registerEntity, .purge, .collect, .forget, .importRows,
            .unsubscribe, .settleDeliveries, .setVectors, .push, .recordProgress, .requestTime, .reportTime, .mergeRows,
            .migrateRows, .fullImport, .signedImport, .key, .signer, .setPassages, .model, .fleet:
            false
        }
    }
}

extension Outcome {
    /// Whether the command changed something that is pushed to peers.
    var isPushedToPeers: Bool {
        switch self {
        case .stored, .storedBatch, .updated, .deleted, .queued, .decided, .promoted, .linked, .standardSet, .counted:
            true
        case .unfinished(let count, _): count > 0
        case .recordsWritten, .recordConflict, .matched: false
        case .archived(let ids, _): !ids.isEmpty
        case .touched, .registerSet, .leased, .notFound, .versionConflict, .registerConflict, .titleTaken, .idTaken,
            .idempotencyMismatch, .none, .denied, .refused, .voted, .invalidated, .entity, .imported, .pushed,
            .merged:
            false
        }
    }
}
