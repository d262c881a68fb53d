import Foundation
import Raft
import RaftAdapter
import RaftTCP
import StateMachine

/// Founds a new cluster of one node from the data directory, or a copy of it, of a node of any cluster.
///
/// A restore never changes the source or writes over a directory that holds something. The new cluster gets a name of
/// its own, so that it cannot be taken for another.
public struct DirectoryRestore {
    public var source: String
    public var target: String
    /// Of the new cluster, before what makes it unique is added; nil: as the old one was called.
    public var name: String?
    /// Where other nodes will reach this one; nil: where they reached the source.
    public var address: PeerAddress?
    public var segmentBytes = 64 << 20

    public init(source: String, target: String, name: String? = nil, address: PeerAddress? = nil) {
        self.source = RestorePlace.trimmed(source)
        self.target = RestorePlace.trimmed(target)
        self.name = name
        self.address = address
    }

    public struct Outcome: Hashable, Sendable {
        public var clusterName: String
        public var nodeID: UInt64
        /// Through which index of the old log everything is there.
        public var lastIndex: UInt64
        public var memories: Int
        /// Of these, the ones whose lives have ended already.
        public var expired: Int
        /// Addresses of the stores that the old cluster federated with.
        public var peers: [String]
    }

    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    private static let nodeID: UInt64 = 1
    private var files: FileManager { .default }

    /// - Throws: what is wrong with the source or the target. Nothing is left at the target then.
    public func run() throws -> Outcome {
        try check()
        // No node may start on it, and change it, while it is copied.
        let hold = try DirectoryHold(path: "\(source)/log")
        defer { withExtendedLifetime(hold) {} }
        return try RestorePlace(target: target).fill(build) { error, work in
            "cannot restore from \(source) into \(target): \(reason(error, work: work))"
        }
    }

    /// People know the source and the target, not what is between them.
    private func reason(_ error: any Error, work: String) -> String {
        let text = UnusableCopy.text(error) ?? "\(error)"
        let isOfTarget = error is Problem || UnusableCopy.isWantOfRoom(text)
        return text.replacingOccurrences(of: work, with: isOfTarget ? target : source)
    }

    private func check() throws {
        for part in ["log", "store"] {
            var isDirectory: ObjCBool = false
            guard files.fileExists(atPath: "\(source)/\(part)", isDirectory: &isDirectory), isDirectory.boolValue else {
                throw Problem(
                    description:
                        "\(source) is not the data directory of a node: \(part)/ is missing in it. Both log/ and "
                        + "store/ are needed, copied at one time while the node was stopped")
            }
        }
        guard !target.isEmpty else { throw Problem(description: "the new directory has no name") }
        try RestorePlace.requireFree(target)
        // Of a path that does not exist yet, where it will be.
        var above = target
        while above != ".", !files.fileExists(atPath: above) { above = RestorePlace.parent(of: above) }
        let place = Self.resolved(above)
        for part in ["", "/log", "/store"] {
            let read = Self.resolved(source + part)
            guard place != read, !place.hasPrefix("\(read)/") else {
                throw Problem(description: "\(target) is in \(source), which is only read; name a directory elsewhere")
            }
        }
    }

    private static func resolved(_ path: String) -> String {
        URL(fileURLWithPath: path).resolvingSymlinksInPath().path
    }

    private func build(in work: String) throws -> Outcome {
        let old = try copy(to: work)
        let clusterName = Self.uniqueName(
            from: name ?? old?.clusterName ?? ServeFlags.clusterNameDefault, random: UInt64.random(in: .min ... .max))
        let address = address ?? old?.address
        let founding = Founding(
            isJoining: false, nodeID: Self.nodeID, clusterName: clusterName, address: address,
            members: [Founding.Member(id: Self.nodeID, address: address)])
        let refounding = ClusterRefounding(of: founding, in: work, segmentBytes: segmentBytes)
        let incarnation = UInt64.random(in: 1 ... .max)
        let (position, summary) = try settle(refounding, incarnation, in: work)
        try files.removeItem(atPath: "\(work)/log")
        let disk = try PosixDisk(path: "\(work)/log")
        try refounding.found(disk: disk, after: position, incarnation: incarnation)
        try DataDirectory.write(founding, disk: disk)
        return Outcome(
            clusterName: clusterName, nodeID: Self.nodeID, lastIndex: position.index.previous.rawValue,
            memories: summary.all, expired: summary.expired, peers: summary.peers)
    }

    private func settle(
        _ refounding: ClusterRefounding, _ incarnation: UInt64, in work: String
    ) throws -> (LogPosition, Summary) {
        let store = try MemoryStore.open(directory: "\(work)/store", options: StoreOptions())
        defer { store.close() }
        let disk = try PosixDisk(path: "\(work)/log")
        let position = try refounding.settle(
            disk: disk, machine: MemoryMachine(store: store), incarnation: incarnation)
        if let problem = try store.problems().first {
            throw Problem(description: "the database is damaged: \(problem). \(UnusableCopy.wayOut)")
        }
        return (position, try Self.summary(of: store))
    }

    typealias Summary = (all: Int, expired: Int, peers: [String])

    static func summary(of store: MemoryStore) throws(StoreError) -> Summary {
        let now = Timestamp.text(nanoseconds: Int64(Date().timeIntervalSince1970 * 1_000_000_000))
        return try store.read { reader throws(StoreError) in
            let all = try reader.count()
            let live = try reader.namespaceCounts(now: now).reduce(0) { $0 + $1.count }
            return (all: all, expired: all - live, peers: try reader.peers().map(\.address))
        }
    }

    /// - Returns: how the source came to its cluster; nil when it does not say.
    private func copy(to work: String) throws -> Founding? {
        try ContentCopy.run("\(source)/store", to: "\(work)/store")
        // Neither the lock nor files that were only prepared.
        try ContentCopy.run("\(source)/log", to: "\(work)/log") { name in
            name == PosixDisk.lockName || name.hasSuffix(".tmp") || name.hasSuffix(".new")
        }
        return try DataDirectory.founding(at: work, nodeID: Self.nodeID)
    }

    /// Clusters are told apart by their names, so a new one gets a name that no other has: the nodes of the old cluster and
    /// of the new refuse each other, whoever dials whom.
    static func uniqueName(from name: String, random: UInt64) -> String {
        let digits = String(random, radix: 16)
        let mark = String(repeating: "0", count: markCharacters - digits.count) + digits
        var base = baseName(of: name)
        while base.utf8.count > ServeFlags.clusterNameBytesMax - markCharacters - 1 { base.removeLast() }
        return "\(base).\(mark)"
    }

    /// The name without the mark that an earlier restore added.
    static func baseName(of name: String) -> String {
        guard let dot = name.lastIndex(of: "."), name[dot...].count == markCharacters + 1,
            name[dot...].dropFirst().allSatisfy({ $0.isHexDigit && !$0.isUppercase })
        else { return name }
        return String(name[..<dot])
    }
    private static let markCharacters = 16
}

extension ClusterRefounding {
    /// For the node of `founding`, whose data directory is built in `work`.
    init(of founding: Founding, in work: String, segmentBytes: Int) {
        self.init(
            clusterID: ServeConfiguration.clusterIDBytes(of: founding.clusterName),
            member: RaftCoreMember(id: NodeID(founding.nodeID), address: founding.address.map { "\($0)" } ?? ""),
            logOptions: NodeStorage.foundingOptions(in: work, segmentBytesMax: segmentBytes),
            commandBytesMax: NodeOptions().commandBytesMax, featureLevelMax: FeatureLevel.max)
    }
}
