/// The progress of deleting a prefix of the log from disk.
public enum LogScrub: Sendable {
    /// No segment file contains an entry of the prefix.
    case done
    /// The state machine is not yet durable through the last entry of the affected segments.
    case needsCheckpoint
    /// A follower that responds has yet to fetch entries of the affected segments.
    case needsFollowers
    /// There is no space for a new segment.
    case needsDiskSpace
}

/// Removes applied entries from the disk at once, for erasure. Ordinary compaction retains them for lagging followers.
extension RaftNode {
    /// Takes the next step towards removing every entry through `index`, and any partly received snapshot from before
    /// it. Call it again until it reports `.done`. A follower that is down meanwhile catches up from a snapshot.
    /// - Parameter index: an index that this node has applied.
    public func scrubLog(through index: LogIndex, _ done: @escaping @Sendable (LogScrub) -> Void) {
        queues.core.submit { [self] in
            if receiver.incoming?.content.position.index ?? .zero < index, receiver.giveUpIfIdle() {
                queues.background.submit { [machine] in machine.discardAllIncoming() }
            }
            let status = core.status
            let followers = status.role == .leader ? status.peers.filter { !core.isSilent($0.peer) } : []
            logWriter.submit([
                .scrub(through: index, fetched: followers.map(\.match).min()) { [applier] progress in
                    if progress == .needsCheckpoint { applier.submit([.checkpoint]) }
                    done(progress)
                }
            ])
        }
    }
}
