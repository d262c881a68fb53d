// What this node demands of every other data directory: runs that must stand in its history.
//
// Mostly that is the last run that this node met. Peers also tell each other what they demand, because a node that joined
// later, or was cut off, has met nothing by itself and would take an older copy for the real directory:
//  1. n3 is put back from a copy. n1 and n2 have met it since, and turn it away.
//  2. n4 joins, and hears of n3 for the first time. n3 finds n4, while n1 and n2 are out of its reach.
//  3. With n3's vote and acknowledgements n4 would lead and commit, by promises that n3 has forgotten.
//
// This code owns the file `peer-marks`. It must never drop a run before the directory has shown that it follows from
// it, or believe that it does because another node says so.

/// A run of some data directory.
public struct KnownRun: Hashable, Sendable {
    public var node: NodeID
    /// Names the data directory, as ids may not (`LogIdentity.incarnation`).
    public var incarnation: UInt64
    public var run: RunMark
    public init(node: NodeID, incarnation: UInt64, run: RunMark) {
        self.node = node
        self.incarnation = incarnation
        self.run = run
    }

    func isSameDirectory(as other: KnownRun) -> Bool { node == other.node && incarnation == other.incarnation }
}

public struct PeerMarks: Hashable, Sendable {
    static let name = "peer-marks"
    /// More directories than a cluster has members and former members in years; the lowest ids go first.
    public static let runsMax = 256
    /// This many runs of one directory are kept. More than one are left only where somebody let an older copy in.
    public static let runsOfDirectoryMax = 4
    private static let passedMax = 64
    private static let wordsPerItem = 4

    /// Ascending by node.
    public private(set) var items: [KnownRun] = []
    /// Runs that were found and that later ones took the place of: nobody has to show them again. Not kept over a restart.
    private var passed: [KnownRun] = []

    public init() {}

    /// What an earlier run of this node remembered.
    public static func read(disk: any Disk) throws(DiskError) -> PeerMarks {
        var marks = PeerMarks()
        guard let words = try MarkFile.read(name, disk: disk) else { return marks }
        guard words.count.isMultiple(of: wordsPerItem) else { throw MarkFile.damaged(name, disk: disk) }
        for place in stride(from: 0, to: words.count, by: wordsPerItem) {
            marks.items.append(
                KnownRun(
                    node: NodeID(words[place]), incarnation: words[place + 1],
                    run: RunMark(number: words[place + 2], mark: words[place + 3])))
        }
        return marks
    }

    public func write(disk: any Disk) throws(DiskError) {
        var words: [UInt64] = []
        for item in items { words += [item.node.rawValue, item.incarnation, item.run.number, item.run.mark] }
        try MarkFile.write(PeerMarks.name, words, disk: disk)
    }

    /// What that directory has to have in its history; empty when nothing is known of it.
    public func runs(of node: NodeID, incarnation: UInt64) -> [RunMark] {
        items.filter { $0.node == node && $0.incarnation == incarnation }.map(\.run)
    }

    /// A peer has found `found` in its history, and this is its run now. Late news of an earlier run changes nothing.
    /// - Returns: whether there is something new to be kept.
    public mutating func met(_ peer: KnownRun, finding found: [RunMark]) -> Bool {
        guard peer.run != .none else { return false }
        let open = items.filter { $0.isSameDirectory(as: peer) && $0.run != peer.run && !found.contains($0.run) }
        guard open.allSatisfy({ $0.run.number < peer.run.number }) else { return false }
        let isKnown = items.contains(peer)
        let over = items.filter { $0.isSameDirectory(as: peer) && $0.run != peer.run && found.contains($0.run) }
        guard !isKnown || !over.isEmpty else { return false }
        items.removeAll { over.contains($0) }
        passed = (passed + over).suffix(PeerMarks.passedMax)
        if !isKnown { insert(peer) }
        return true
    }

    /// What another node demands.
    /// - Returns: what was added: a directory that is connected already has to show that too.
    public mutating func told(_ runs: [KnownRun]) -> [KnownRun] {
        var added: [KnownRun] = []
        for run in runs where run.run != .none && !items.contains(run) && !passed.contains(run) {
            guard items.count(where: { $0.isSameDirectory(as: run) }) < PeerMarks.runsOfDirectoryMax else { continue }
            insert(run)
            added.append(run)
        }
        return added
    }

    private mutating func insert(_ run: KnownRun) {
        items.insert(run, at: items.firstIndex { $0.node > run.node } ?? items.count)
        if items.count > PeerMarks.runsMax { items.removeFirst() }
    }
}

/// A peer remembers a run of this node that this directory does not know: it is an older copy of itself.
public struct OutdatedDirectory: Hashable, Sendable, CustomStringConvertible {
    public var peer: NodeID
    /// What the peer remembers.
    public var known: RunMark
    public var current: RunMark
    public init(peer: NodeID, known: RunMark, current: RunMark) {
        self.peer = peer
        self.known = known
        self.current = current
    }

    public var description: String {
        "this data directory is an older copy of itself: \(peer) has met run \(known.number) of this node, which is not in "
            + "its history (this is run \(current.number)), so votes and acknowledged writes may be missing here. Put back "
            + "the newest directory, if it still exists and no other process uses it. \(Contradiction.waysOut)"
    }
}
