/// Receives a snapshot in chunks, and stores one at a time. The complete file is verified and installed on
/// the apply queue. Stored chunks survive an interruption or restart, so a later transfer of the same file resumes.
///
/// It tracks a single transfer and runs on the core queue. It rejects chunks that belong to another snapshot
/// or have a wrong checksum, and acknowledges a chunk only after it is stored.
struct SnapshotReceiver {
    struct Incoming: Equatable {
        var from: NodeID
        var identifier: UInt64
        var content: IncomingSnapshot
        var nextOffsetBytes: UInt64
        var storing: Bool
        var installing: Bool
        /// The chunks that have arrived but are not being stored yet, oldest first.
        var waiting: [Chunk] = []
    }
    struct Chunk: Equatable {
        var offsetBytes: UInt64
        var bytes: [UInt8]
    }
    enum Action {
        /// Check how much of this content is already stored, store the chunk if it comes next, and report the next
        /// offset.
        case begin(identifier: UInt64, content: IncomingSnapshot, chunk: Chunk?)
        case store(identifier: UInt64, chunk: Chunk)
        case install(identifier: UInt64, content: IncomingSnapshot)
        case reply(to: NodeID, SnapshotReply)
        case discard(identifier: UInt64)
        /// Report a problem to the operator.
        case problem(String)
    }

    private(set) var incoming: Incoming?
    /// The number of calls to `giveUpIfIdle` since the last chunk.
    private var idleCount = 0

    /// Abandons the transfer if no chunk has arrived during the last three calls.
    /// - Returns: true if no transfer is in progress, so that stored chunks may be removed.
    mutating func giveUpIfIdle() -> Bool {
        idleCount += 1
        if let current = incoming, current.storing || current.installing || idleCount <= 3 { return false }
        incoming = nil
        return true
    }

    /// Handles a chunk from the leader and returns the actions to perform.
    ///
    /// - Parameters:
    ///   - commit: this node's commit index. Only newer snapshots are accepted.
    ///   - applied: this node's applied index, through which its data is on disk.
    ///   - hasDiskSpace: false while the disk is nearly full. No chunks are then stored, even for a transfer in
    ///     progress, because votes and configurations need the space.
    mutating func chunk(
        _ chunk: SnapshotChunk, from: NodeID, commit: LogIndex, applied: LogIndex, formats: ClosedRange<UInt16>,
        hasDiskSpace: Bool
    ) -> [Action] {
        idleCount = 0
        if incoming?.identifier != chunk.identifier || incoming?.from != from {
            return begin(
                chunk, from: from, commit: commit, applied: applied, formats: formats, hasDiskSpace: hasDiskSpace)
        }
        guard let current = incoming, !current.installing else { return [] }
        guard hasDiskSpace || current.storing else {
            incoming = nil
            return [diskFullProblem(chunk, from), refuse(current.identifier, to: from)]
        }
        if hasDiskSpace, chunk.content == current.content, let verified = validated(chunk) { enqueue(verified) }
        guard !current.storing else { return [] }
        if let store = storeNext() { return [store] }
        return [requestChunk(current.identifier, from, offset: current.nextOffsetBytes)]
    }

    /// Keeps a chunk until its turn. The oldest make room, because a sender has given them up after a loss.
    private mutating func enqueue(_ chunk: Chunk) {
        guard var waiting = incoming?.waiting, !waiting.contains(where: { $0.offsetBytes == chunk.offsetBytes }) else {
            return
        }
        waiting.append(chunk)
        incoming?.waiting = waiting.suffix(2 * SnapshotWindow.chunksMax)
    }

    /// Starts to store the next chunk, if it has arrived.
    private mutating func storeNext() -> Action? {
        guard var current = incoming else { return nil }
        let offset = current.nextOffsetBytes
        let next = current.waiting.first { $0.offsetBytes == offset }
        current.waiting.removeAll { $0.offsetBytes <= offset }
        current.storing = next != nil
        incoming = current
        return next.map { .store(identifier: current.identifier, chunk: $0) }
    }

    /// Handles the first chunk received for an unknown transfer, which need not be the start of the file.
    private mutating func begin(
        _ chunk: SnapshotChunk, from: NodeID, commit: LogIndex, applied: LogIndex, formats: ClosedRange<UInt16>,
        hasDiskSpace: Bool
    ) -> [Action] {
        // Wait for a pending write or installation to finish. Its completion carries only the identifier, which another
        // sender may also use. The new sender will resend its chunk.
        guard incoming?.storing != true, incoming?.installing != true else { return [] }
        // A sender's identifiers increase, so this is a delayed chunk of an abandoned transfer.
        if let current = incoming, current.from == from, chunk.identifier < current.identifier { return [] }
        // This node already has the data, and only its acknowledgement was lost. Report success: after a rejection, a
        // leader whose log starts after the snapshot would offer the same snapshot forever.
        if chunk.position.index <= applied { return [done(chunk.identifier, chunk.content.totalBytes, to: from)] }
        // This node has already committed these entries, so the snapshot could only move it backwards (bug 55 in
        // Tests/bug-catalogue.md).
        guard chunk.position.index > commit else { return [refuse(chunk.identifier, to: from)] }
        guard hasDiskSpace else { return [diskFullProblem(chunk, from), refuse(chunk.identifier, to: from)] }
        guard formats.contains(chunk.format) else {
            let problem =
                """
                \(from) sent a snapshot in format \(chunk.format), but this build reads formats \(formats.lowerBound) \
                to \(formats.upperBound): run the same version on both nodes
                """
            return [.problem(problem), refuse(chunk.identifier, to: from)]
        }
        guard chunk.totalBytes > 0 else { return [refuse(chunk.identifier, to: from)] }
        var actions: [Action] = []
        if let old = incoming, old.content != chunk.content { actions.append(.discard(identifier: old.identifier)) }
        incoming = Incoming(
            from: from, identifier: chunk.identifier, content: chunk.content, nextOffsetBytes: 0, storing: true,
            installing: false)
        return actions + [.begin(identifier: chunk.identifier, content: chunk.content, chunk: validated(chunk))]
    }

    private func diskFullProblem(_ chunk: SnapshotChunk, _ from: NodeID) -> Action {
        .problem(
            """
            cannot receive a snapshot of \(chunk.totalBytes) bytes from \(from) yet: the disk of this node is nearly \
            full
            """
        )
    }

    /// Returns the chunk's data if it is not empty, matches its checksum and lies within the file.
    private func validated(_ chunk: SnapshotChunk) -> Chunk? {
        let (end, isBeyond) = chunk.offsetBytes.addingReportingOverflow(UInt64(chunk.bytes.count))
        guard !isBeyond, end <= chunk.totalBytes, !chunk.bytes.isEmpty, Checksum.crc32c(chunk.bytes) == chunk.checksum
        else { return nil }
        return Chunk(offsetBytes: chunk.offsetBytes, bytes: chunk.bytes)
    }

    /// Handles the completion of a `begin` or `store` action. `nextOffsetBytes` is the offset of the next chunk.
    mutating func stored(identifier: UInt64, nextOffsetBytes: UInt64, problem: String?) -> [Action] {
        guard var current = incoming, current.identifier == identifier, current.storing else { return [] }
        current.storing = false
        if let problem {
            incoming = nil
            return [.problem(problem), .discard(identifier: identifier), refuse(identifier, to: current.from)]
        }
        current.nextOffsetBytes = nextOffsetBytes
        let isComplete = nextOffsetBytes == current.content.totalBytes
        current.installing = isComplete
        incoming = current
        let request = requestChunk(identifier, current.from, offset: nextOffsetBytes)
        let next = isComplete ? .install(identifier: identifier, content: current.content) : storeNext()
        return [request, next].compactMap(\.self)
    }

    mutating func installFinished(identifier: UInt64, installed: Bool, problem: String?) -> [Action] {
        guard let current = incoming, current.identifier == identifier else { return [] }
        incoming = nil
        guard installed else {
            let notes: [Action] = problem.map { [.problem($0)] } ?? []
            return notes + [.discard(identifier: identifier), refuse(identifier, to: current.from)]
        }
        return [done(identifier, current.content.totalBytes, to: current.from)]
    }

    private func done(_ identifier: UInt64, _ totalBytes: UInt64, to node: NodeID) -> Action {
        let reply = SnapshotReply(
            identifier: identifier, nextOffsetBytes: totalBytes, installed: true, refused: false)
        return .reply(to: node, reply)
    }

    private func requestChunk(_ identifier: UInt64, _ to: NodeID, offset: UInt64) -> Action {
        .reply(
            to: to,
            SnapshotReply(identifier: identifier, nextOffsetBytes: offset, installed: false, refused: false))
    }
    private func refuse(_ identifier: UInt64, to: NodeID) -> Action {
        .reply(to: to, SnapshotReply(identifier: identifier, nextOffsetBytes: 0, installed: false, refused: true))
    }
}

extension SnapshotChunk {
    var content: IncomingSnapshot {
        IncomingSnapshot(position: position, totalBytes: totalBytes, digest: fileDigest, format: format)
    }
}
