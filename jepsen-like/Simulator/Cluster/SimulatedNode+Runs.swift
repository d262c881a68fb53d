import Raft

/// A node's record of its own runs (process starts) and of the runs of its peers.
///
/// This simulates the connection handshake of `RaftTCP`, so it may use only information that a real node would have.
struct NodeRuns {
    /// Identifies the data directory.
    var incarnation: UInt64 = 0
    /// One history per start, oldest first. An entry is nil if that start failed.
    var histories: [RunHistory?] = []
    /// The runs of other nodes that the current process knows about.
    var peerMarks = PeerMarks()
    /// The latest start of each peer whose messages were accepted, indexed by node ID.
    var acceptedStarts: [UInt64] = Array(repeating: 0, count: Int(VirtualNetwork.nodeIDMax) + 1)
}

/// A copy of a data directory, taken while its node was stopped.
struct DirectoryCopy: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    var disk: MemoryDisk.Copy
    var restoreStateMachine: () -> Void
    /// The last run recorded in the copy.
    var run: RunMark
}

extension SimulatedNode {
    /// Records the start of a new process and loads the stored run marks of its peers.
    func beginRun(incarnation: UInt64) throws(DiskError) {
        runs.incarnation = incarnation
        runs.acceptedStarts = Array(repeating: 0, count: runs.acceptedStarts.count)
        runs.peerMarks = try PeerMarks.read(disk: disk)
        runs.histories.append(try RunHistory.begin(disk: disk) { drawMark() })
    }

    /// Handles a connection from the `start`-th process of `sender`.
    /// - Returns: Evidence that the sender's directory is older than this node remembers, or nil if there is none.
    func checkHandshake(from sender: SimulatedNode, incarnation: UInt64, start: UInt64) -> OutdatedDirectory? {
        let senderIndex = Int(sender.id.rawValue)
        guard runs.acceptedStarts[senderIndex] < start,
            sender.runs.histories.indices.contains(Int(start) - 1),
            let history = sender.runs.histories[Int(start) - 1]
        else { return nil }
        let known = runs.peerMarks.runs(of: sender.id, incarnation: incarnation)
        if let missing = known.first(where: { !history.descends(from: $0) }) {
            return OutdatedDirectory(peer: id, known: missing, current: history.current)
        }
        runs.acceptedStarts[senderIndex] = start
        let run = KnownRun(node: sender.id, incarnation: incarnation, run: history.current)
        let isNew = runs.peerMarks.recordRun(run, finding: known)
        // A process reports the runs it knows of other nodes only once, when it connects.
        let news =
            start == sender.startCount ? runs.peerMarks.merge(sender.runs.peerMarks.items.filter { $0.node != id }) : []
        for item in news { runs.acceptedStarts[Int(item.node.rawValue)] = 0 }
        guard isNew || !news.isEmpty else { return nil }
        // As on a real node, a failed write loses the stored marks but keeps the connection.
        do throws(DiskError) { try runs.peerMarks.write(disk: disk) } catch { return nil }
        return nil
    }

    /// Returns whether this node, running or not, would detect a directory of `other` whose last run is `run` as
    /// outdated.
    func remembers(_ other: SimulatedNode, after run: RunMark) -> Bool {
        do {
            guard let incarnation = try LogIdentity.read(disk: other.disk)?.incarnation else { return false }
            return try PeerMarks.read(disk: disk).runs(of: other.id, incarnation: incarnation)
                .contains { $0.number > run.number }
        } catch {
            return false
        }
    }

    /// Copies the data directory. Returns nil if the node is running or has no recorded run.
    func copyDirectory() -> DirectoryCopy? {
        guard !isRunning, let history = runs.histories.last, let run = history?.current else { return nil }
        return DirectoryCopy(disk: disk.copy(), restoreStateMachine: host.copy(), run: run)
    }
}
