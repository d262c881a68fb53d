// Something that is done to a cluster to see whether it keeps its promises.
//
// A fault says what it needs, does its harm, undoes it, and shows evidence that it happened. Without evidence it does
// not count.

import JSON

/// Harm that was done and waits to be undone.
public struct Strike: Sendable {
    /// Places of the nodes that were hit.
    public var nodes: [Int]
    public var detail: JSONValue
    /// Ends the fault.
    /// - Returns: evidence that it happened; nil when there is none.
    public var undo: @Sendable () async throws(HarnessError) -> JSONValue?

    public init(
        nodes: [Int], detail: JSONValue = .null, undo: @escaping @Sendable () async throws(HarnessError) -> JSONValue?
    ) {
        self.nodes = nodes
        self.detail = detail
        self.undo = undo
    }
}

public protocol Nemesis: Sendable {
    /// The kind of fault, as in the command line and in reports.
    var name: String { get }
    /// One sentence for people.
    var summary: String { get }
    /// How long the harm lasts.
    var holdMilliseconds: ClosedRange<Int> { get }
    /// Why it cannot be done here; nil when it can.
    func problem(in bed: TestBed) async -> String?
    /// - Returns: nil when there is nothing to hit at this moment.
    func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike?
}

extension Nemesis {
    public var holdMilliseconds: ClosedRange<Int> { 300...4_000 }
    public func problem(in bed: TestBed) async -> String? { nil }

    func needsMneme(_ bed: TestBed) -> String? {
        bed.mneme == nil ? "\(bed.database.name) has no such command here" : nil
    }
    /// For faults that drop or delay single messages in one direction.
    func needsProxy(_ bed: TestBed) -> String? {
        needsMneme(bed) ?? (bed.database.proxy == nil ? "needs the proxy, which this run does without" : nil)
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

public enum Nemeses {
    public static let all: [any Nemesis] = broad + directed

    /// They come by chance, where and when they like.
    private static let broad: [any Nemesis] = [
        KillNemesis(), StopNemesis(), PauseNemesis(), PartitionNemesis(), PoorLinkNemesis(), LateCutNemesis(),
        TransferNemesis(), ReplaceNemesis(), ClockNemesis(), DiskFullNemesis(), SyncErrorNemesis(), DiskStallNemesis(),
        CrowdedDiskNemesis(),
        PowerLossNemesis(), BlackoutNemesis(), CorruptionNemesis(), RestoredNemesis(), StoreLinksNemesis(),
        StoreKillNemesis(), StoreTroubleNemesis.errors, StoreTroubleNemesis.rejections,
    ]
    /// Each brings about one situation, which chance rarely does.
    private static let directed: [any Nemesis] = [
        PartitionNemesis(always: .isolate), StaleLeaderNemesis(), LameHandoverNemesis(), CutElectionNemesis(),
        InstallNemesis(), InstallNemesis(then: .nothing), FailpointNemesis(), FailpointNemesis(isOnlyInstalls: true),
        ClockNemesis(isOfLeader: true), LastCopiesNemesis(),
        LastCopiesNemesis(.stall), LastCopiesNemesis(.syncError), LastCopiesNemesis(.full),
        LastCopiesNemesis(.damage), LastCopiesNemesis(.newFile),
        StrangerNemesis(), SilentLogNemesis(),
    ]

    /// Those that the preload libraries are for. `install-cut` can do without them, and cuts no power then.
    static func wantsShims(_ name: String) -> Bool { shimmed.contains(name) || name.hasPrefix("last-copies") }
    private static let shimmed: Set<String> = [
        "clock", "clock-ahead", "disk-full", "sync-error", "disk-stall", "power", "blackout", "cut-election",
        "install-cut", "crowded-disk",
    ]

    /// Those that cannot be done between network namespaces.
    public static func needsProxy(_ name: String) -> Bool { proxied.contains(name) || name.hasPrefix("last-copies") }
    private static let proxied: Set<String> = [
        "slow", "late-cut", "stale-leader", "lame-handover", "cut-election", "install-cut", "install", "stranger",
    ]

    public static func named(_ name: String) throws(HarnessError) -> any Nemesis {
        guard let found = all.first(where: { $0.name == name }) else {
            throw HarnessError("there is no fault '\(name)'; there are \(all.map(\.name).joined(separator: ", "))")
        }
        return found
    }
}
