// The runs (process starts) of other nodes that this node knows of, stored in the file `peer-marks`. A peer whose run
// history lacks one of them has been restored from an older copy.
//
// This is usually the last run of each peer that this node connected to. Peers also exchange their known runs, because
// a node that joined later or was partitioned has seen none and would accept an older copy:
//  1. n3 is restored from a copy. n1 and n2 have seen a later run of n3 and reject it.
//  2. n4 joins and has never seen n3. n3 can reach n4, but not n1 or n2.
//  3. With n3's vote and acknowledgements, n4 would lead and commit, although n3 has lost its earlier ones.
//
// A run is dropped only after the peer itself has shown that its history contains it, never on another node's report.

/// One run (process start) of a particular node and data directory.
public struct KnownRun: Hashable, Sendable {
    public var node: NodeID
    /// Identifies the data directory, which the node id alone may not (`LogIdentity.incarnation`).
    public var incarnation: UInt64
    public var run: RunMark
    public init(node: NodeID, incarnation: UInt64, run: RunMark) {
        self.node = node
        self.incarnation = incarnation
        self.run = run
    }

    func isSameDirectory(as other: KnownRun) -> Bool { node == other.node && incarnation == other.incarnation }
}

/// The runs that each peer's history must contain for the peer to be accepted.
public struct PeerMarks: Hashable, Sendable {
    static let name = "peer-marks"
    /// The maximum number of runs, which exceeds the members that a cluster has over years. The lowest node ids are
    /// evicted first.
    public static let runsMax = 256
    /// The maximum number of runs per directory. There is more than one only if some node accepted an older copy.
    public static let runsOfDirectoryMax = 4
    private static let supersededMax = 64
    private static let wordsPerItem = 4

    /// Ascending by node.
    public private(set) var items: [KnownRun] = []
    /// Verified runs that later ones have superseded, so they need no further checks. They are not persisted.
    private var superseded: [KnownRun] = []

    public init() {}

    /// Reads the known runs from the `peer-marks` file, or returns an empty set if the file does not exist.
    public static func read(disk: any Disk) throws(DiskError) -> PeerMarks {
        var marks = PeerMarks()
        guard let words = try MarkFile.read(name, disk: disk) else { return marks }
        guard words.count.isMultiple(of: wordsPerItem) else { throw MarkFile.damaged(name, disk: disk) }
        for offset in stride(from: 0, to: words.count, by: wordsPerItem) {
            marks.items.append(
                KnownRun(
                    node: NodeID(words[offset]), incarnation: words[offset + 1],
                    run: RunMark(number: words[offset + 2], mark: words[offset + 3])))
        }
        return marks
    }

    /// Replaces the `peer-marks` file atomically and durably.
    public func write(disk: any Disk) throws(DiskError) {
        var words: [UInt64] = []
        for item in items { words += [item.node.rawValue, item.incarnation, item.run.number, item.run.mark] }
        try MarkFile.write(PeerMarks.name, words, disk: disk)
    }

    /// Returns the runs that this directory's history must contain. Empty if the directory is unknown.
    public func runs(of node: NodeID, incarnation: UInt64) -> [RunMark] {
        items.filter { $0.node == node && $0.incarnation == incarnation }.map(\.run)
    }

    /// Records a peer's current run after it has confirmed that its history contains `found`. A delayed report of an
    /// earlier run is ignored.
    /// - Returns: whether the known runs changed and must be persisted.
    public mutating func recordRun(_ peer: KnownRun, finding found: [RunMark]) -> Bool {
        guard peer.run != .none else { return false }
        let open = items.filter { $0.isSameDirectory(as: peer) && $0.run != peer.run && !found.contains($0.run) }
        guard open.allSatisfy({ $0.run.number < peer.run.number }) else { return false }
        let isKnown = items.contains(peer)
        let over = items.filter { $0.isSameDirectory(as: peer) && $0.run != peer.run && found.contains($0.run) }
        guard !isKnown || !over.isEmpty else { return false }
        items.removeAll { over.contains($0) }
        superseded = (superseded + over).suffix(PeerMarks.supersededMax)
        if !isKnown { insert(peer) }
        return true
    }

    /// Adds the runs known to another node.
    /// - Returns: the added runs. Peers that are already connected must be checked against them too.
    public mutating func merge(_ runs: [KnownRun]) -> [KnownRun] {
        var added: [KnownRun] = []
        for run in runs where run.run != .none && !items.contains(run) && !superseded.contains(run) {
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

/// Reports that this data directory is an older copy: a peer knows a run of this node that is not in its history.
public struct OutdatedDirectory: Hashable, Sendable, CustomStringConvertible {
    public var peer: NodeID
    /// The run that the peer knows.
    public var known: RunMark
    public var current: RunMark
    public init(peer: NodeID, known: RunMark, current: RunMark) {
        self.peer = peer
        self.known = known
        self.current = current
    }

    public var description: String {
        """
        this data directory was replaced by an older copy: \(peer) has seen run \(known.number) of this node, which is \
        not in its history (this is run \(current.number)), so votes and acknowledged writes may be missing. Restore \
        the newest directory if it still exists and no other process is using it. \(RollbackEvidence.recoveryAdvice)
        """
    }
}
