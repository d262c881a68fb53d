import Service
/// Holds back the answer to a write until enough other stores have it.
///
/// Stores are counted as in v0.6.3, this one included, and a missed quorum is reported in the words of v0.6.3. The wait
/// ends by the deadline. The write is committed here whatever the peers do, so the answer must never say that it did
/// not happen.
import StateMachine

struct QuorumGate: Sendable {
    let options: FederationOptions
    let watch: StandingWatch

    /// - Parameter index: of an entry that this node has applied.
    func wait(forIndex index: UInt64) async -> QuorumStanding {
        let needed = options.quorumWrites
        // v0.6.3 waits for the first peer all the same, and for the whole deadline when it hangs.
        guard needed > 1 else { return QuorumStanding(got: 1, needed: needed) }
        let addresses = options.peers.map(\.text)
        // A write of a cluster's first moments comes before there is a stream, and reaches a peer with its copy. Zero is
        // where a peer stands that has taken nothing, so it must not be enough.
        let newest = max(1, watch.current.lastChange)
        // Everything the entry did; the newest change if it did nothing.
        let end = min(newest, Change.number(index: index + 1) - 1)
        let begin = min(newest, Change.number(index: index))
        @Sendable func count(_ standing: PeerStanding) -> (acks: Int, decided: Int) {
            let positions = addresses.compactMap { standing.peers[$0] }
            let told = positions.filter { $0.acked >= end }
            let acks = told.count { position in !position.rejected.contains(where: { $0 >= begin && $0 <= end }) }
            return (acks, told.count + positions.count { $0.acked < end && $0.failed >= begin })
        }
        let found = await watch.wait(milliseconds: options.quorumTimeoutMilliseconds) { standing in
            let (acks, decided) = count(standing)
            return 1 + acks >= needed || decided == addresses.count
        }
        let (acks, _) = count(found ?? watch.current)
        guard 1 + acks < needed else { return QuorumStanding(got: 1 + acks, needed: needed) }
        // The words of v0.6.3, which has them the wrong way round: peers that refuse at once are a time-out.
        let reason = found == nil && acks == 0 ? "unreachable" : "timeout"
        return QuorumStanding(got: 1 + acks, needed: needed, missReason: reason)
    }
}

extension Command {
    /// Whether v0.6.3 tells its peers before it answers.
    var waitsForPeers: Bool {
        switch self {
        case .store, .storeBatch, .update, .delete, .governed, .decide, .link, .setStandard, .clearStandard,
            .registerAgent, .archive, .restore, .consolidate, .subscribe, .signedLink:
            true
        case .touch, .setRegister, .unlink, .invalidate, .registerEntity, .purge, .collect, .forget, .importRows,
            .unsubscribe, .settle, .setVectors, .push, .notePeers, .askTime, .tellTime, .mergeRows,
            .migrateRows, .moveIn, .moveSigned, .key, .signer, .setPassages, .useModel, .modelStep:
            false
        }
    }
}

extension Outcome {
    /// Whether something happened that peers can be told.
    var isToldToPeers: Bool {
        switch self {
        case .stored, .storedBatch, .updated, .deleted, .queued, .decided, .promoted, .linked, .standardSet, .counted:
            true
        case .unfinished(let count, _): count > 0
        case .archived(let ids, _): !ids.isEmpty
        case .touched, .registerSet, .notFound, .versionConflict, .registerConflict, .titleTaken, .idTaken,
            .idempotencyMismatch, .none, .denied, .refused, .voted, .invalidated, .entity, .imported, .pushed,
            .merged:
            false
        }
    }
}
