import JSON
import Randomness

/// A fault that has been injected and not yet healed.
public struct InjectedFault: Sendable {
    /// The indices of the affected nodes.
    public var nodes: [Int]
    public var detail: JSONValue
    /// Heals the fault.
    /// - Returns: Evidence that the fault took effect, or nil if there is none.
    public var undo: @Sendable () async throws(HarnessError) -> JSONValue?

    public init(
        nodes: [Int], detail: JSONValue = .null, undo: @escaping @Sendable () async throws(HarnessError) -> JSONValue?
    ) {
        self.nodes = nodes
        self.detail = detail
        self.undo = undo
    }
}

/// Injects one kind of fault into a cluster.
///
/// A nemesis declares its prerequisites, injects the fault, heals it and returns evidence that the fault took effect. A
/// fault without evidence does not count.
public protocol Nemesis: Sendable {
    /// The name of the fault on the command line and in reports.
    var name: String { get }
    /// A one-line description for `mneme-jepsen list`.
    var summary: String { get }
    /// The range of time for which the fault stays active before it is healed.
    var holdMilliseconds: ClosedRange<Int> { get }
    /// How often the fault must take effect in a run.
    var provenMin: Int { get }
    /// Returns the reason why this run cannot inject the fault, or nil if it can.
    func skipReason(in bed: TestBed) async -> String?
    /// Injects the fault, or returns nil if there is currently no suitable target.
    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault?
}

extension Nemesis {
    public var holdMilliseconds: ClosedRange<Int> { 300...4_000 }
    public var provenMin: Int { 1 }
    public func skipReason(in bed: TestBed) async -> String? { nil }

    func needsMneme(_ bed: TestBed) -> String? {
        bed.mneme == nil ? "\(bed.database.name) does not support this operation" : nil
    }
    func needsFleet(_ bed: TestBed) -> String? { bed.database.shards.count > 1 ? nil : "needs the workload 'fleet'" }
    /// Returns a skip reason unless the run has the proxy, which is needed to drop or delay single messages in one
    /// direction.
    func needsProxy(_ bed: TestBed) -> String? {
        needsMneme(bed) ?? (bed.database.proxy == nil ? "needs the proxy, which this run does not use" : nil)
    }
    func needsNodes(_ count: Int, _ bed: TestBed) -> String? {
        bed.database.nodes.count < count ? "needs \(count) nodes or more" : nil
    }
    func needsShims(_ bed: TestBed) -> String? {
        guard let mneme = bed.mneme else {
            return "\(bed.database.name) is linked statically: nothing can be preloaded"
        }
        return mneme.options.shims == nil ? "the run was started without the preload libraries" : nil
    }
}

/// The registry of all nemeses.
public enum Nemeses {
    public static let all: [any Nemesis] = randomized + directed + lasting

    /// Nemeses that pick their targets and timing at random.
    private static let randomized: [any Nemesis] = [
        KillNemesis(), StopNemesis(), PauseNemesis(), PartitionNemesis(), FlakyLinkNemesis(), LateCutNemesis(),
        TransferNemesis(), ReplaceNemesis(), ClockNemesis(), DiskFullNemesis(), SyncErrorNemesis(), DiskStallNemesis(),
        CrowdedDiskNemesis(), ThreadPauseNemesis(), RemovedFilesNemesis(),
        PowerLossNemesis(), BlackoutNemesis(), CorruptionNemesis(), RestoredNemesis(), StoreLinksNemesis(),
        StoreKillNemesis(), LegacyPeerFaultNemesis.errors, LegacyPeerFaultNemesis.rejections, ShardCutNemesis(),
    ]
    /// Nemeses that each set up one specific situation, which random faults rarely produce.
    private static let directed: [any Nemesis] = [
        PartitionNemesis(always: .isolate), StaleLeaderNemesis(), LameHandoverNemesis(), CutElectionNemesis(),
        InstallNemesis(), InstallNemesis(then: .nothing), FailpointNemesis(), FailpointNemesis(isOnlyInstalls: true),
        ClockNemesis(targetsLeader: true), LastCopiesNemesis(),
        LastCopiesNemesis(.stall), LastCopiesNemesis(.syncError), LastCopiesNemesis(.full),
        LastCopiesNemesis(.damage), LastCopiesNemesis(.newFile),
        StrangerNemesis(), CopiedNodesNemesis(), SlowNamesNemesis(), SilentLogNemesis(), RootDownNemesis(),
    ]
    /// Nemeses that make nodes slow for long, and end none. A run with one of them has a `ServiceMonitor`.
    static let lasting: [any Nemesis] = [
        SlowDisksNemesis(.slow), SlowDisksNemesis(.hungMinority), SlowDisksNemesis(.hungMajority), NarrowLinkNemesis(),
        OverloadNemesis(), NarrowLoadNemesis(),
    ]

    /// Returns whether the fault uses the preload libraries. `install-cut` also works without them, but then does not
    /// cut power.
    static func wantsShims(_ name: String) -> Bool { shimmed.contains(name) || name.hasPrefix("last-copies") }
    private static let shimmed: Set<String> = [
        "clock", "clock-ahead", "disk-full", "sync-error", "disk-stall", "power", "blackout", "cut-election",
        "install-cut", "crowded-disk", "slow-disks", "hung-minority", "hung-majority", "slow-names",
    ]

    /// Returns whether the fault needs the proxy, and therefore cannot run with network namespaces.
    public static func needsProxy(_ name: String) -> Bool { proxied.contains(name) || name.hasPrefix("last-copies") }
    private static let proxied: Set<String> = [
        "slow", "late-cut", "stale-leader", "lame-handover", "cut-election", "install-cut", "install", "stranger",
        "narrow-link", "narrow-load", "copied-nodes", "slow-names",
    ]

    /// The faults that make no assumption about the number of Raft groups.
    static let inFleets = [
        "kill", "pause", "partition", "isolate", "slow", "power", "blackout", "disk-stall", "shard-cut", "root-down",
    ]

    /// Looks up a nemesis by its fault name, and throws an error that lists the valid names if there is none.
    public static func named(_ name: String) throws(HarnessError) -> any Nemesis {
        guard let found = all.first(where: { $0.name == name }) else {
            throw HarnessError("unknown fault '\(name)'; valid faults: \(all.map(\.name).joined(separator: ", "))")
        }
        return found
    }
}
