import Raft

/// What a machine knows of runs, its own and others', and copies of its directory.
///
/// This simulates what `RaftTCP` does when a connection begins, and may use only what a real node could know.
struct NodeRuns {
    /// Names the directory.
    var incarnation: UInt64 = 0
    /// By start, first start first; nil where an earlier build ran, which has no marks.
    var histories: [RunHistory?] = []
    /// What the process under way remembers of others.
    var met = PeerMarks()
    /// The newest start of each node whose messages were taken, by id.
    var greeted: [UInt64] = Array(repeating: 0, count: Int(VirtualNetwork.nodeIDMax) + 1)
}

/// A directory as it was when its node was stopped.
struct DirectoryCopy: @unchecked Sendable {
    // Sendable: used on the thread that runs virtual time only.
    var disk: MemoryDisk.Copy
    var putBackMachine: () -> Void
    /// The last that it knows of.
    var run: RunMark
}

extension SimulatedNode {
    /// The process that starts now, and what it remembers.
    func beginRun(incarnation: UInt64) throws(DiskError) {
        runs.incarnation = incarnation
        runs.greeted = Array(repeating: 0, count: runs.greeted.count)
        guard !isOlderBuild else {
            runs.met = PeerMarks()
            runs.histories.append(nil)
            return
        }
        runs.met = try PeerMarks.read(disk: disk)
        runs.histories.append(try RunHistory.begin(disk: disk) { drawMark() })
    }

    /// The `start`-th process of `sender` connects with this node.
    /// - Returns: why the sender is no longer what this node remembers; nil when it is.
    func objection(to sender: SimulatedNode, incarnation: UInt64, start: UInt64) -> OutdatedDirectory? {
        let place = Int(sender.id.rawValue)
        guard runs.greeted[place] < start, !isOlderBuild, sender.runs.histories.indices.contains(Int(start) - 1),
            let history = sender.runs.histories[Int(start) - 1]
        else { return nil }
        let known = runs.met.runs(of: sender.id, incarnation: incarnation)
        if let missing = known.first(where: { !history.descends(from: $0) }) {
            return OutdatedDirectory(peer: id, known: missing, current: history.current)
        }
        runs.greeted[place] = start
        let run = KnownRun(node: sender.id, incarnation: incarnation, run: history.current)
        let isNew = runs.met.met(run, finding: known)
        // A process says once, when it connects, what it knows of others.
        let news = start == sender.startCount ? runs.met.told(sender.runs.met.items.filter { $0.node != id }) : []
        for item in news { runs.greeted[Int(item.node.rawValue)] = 0 }
        guard isNew || !news.isEmpty else { return nil }
        // As in the product, a disk that refuses costs the memory of it, not the connection.
        do throws(DiskError) { try runs.met.write(disk: disk) } catch { return nil }
        return nil
    }

    /// Whether this node, running or not, would know that a directory of `other` with nothing after `run` is outdated.
    func remembers(_ other: SimulatedNode, after run: RunMark) -> Bool {
        guard !isOlderBuild else { return false }
        do {
            guard let incarnation = try LogIdentity.read(disk: other.disk)?.incarnation else { return false }
            return try PeerMarks.read(disk: disk).runs(of: other.id, incarnation: incarnation)
                .contains { $0.number > run.number }
        } catch {
            return false
        }
    }

    /// Of a node that is down.
    func copyDirectory() -> DirectoryCopy? {
        guard !isRunning, let history = runs.histories.last, let run = history?.current else { return nil }
        return DirectoryCopy(disk: disk.copy(), putBackMachine: home.copy(), run: run)
    }
}
