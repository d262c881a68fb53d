/// A named group of related faults.
///
/// Each mix is a column of the test matrix and should fit into 30 seconds. Every fault belongs to a mix, except those
/// that are special cases of another, or need a test build, a mesh or a fleet.
public struct FaultMix: Sendable {
    public var name: String
    public var faults: [String]
    /// Whether its runs have `RunOptions.usesDefaultSettings`.
    public var usesDefaultSettings = false

    /// The variant of this mix for small disks. It adds `install`, so that followers need snapshots, and replaces
    /// `disk-full`, which allows a node to exit, with `crowded-disk`, which does not.
    public var onSmallDisks: FaultMix {
        // These would outgrow the disks, or take minutes to send what the disks were filled with.
        let fitting = faults.filter { !["overload", "narrow-link", "narrow-load", "removed-files"].contains($0) }
        return FaultMix(
            name: name, faults: fitting.map { $0 == "disk-full" ? CrowdedDiskNemesis.kind : $0 } + ["install"])
    }

    public static let all = [
        FaultMix(name: "calm", faults: []),
        FaultMix(name: "processes", faults: ["kill", "pause", "stop"]),
        FaultMix(name: "neighbours", faults: ["stranger", "silent-log", "transfer"]),
        FaultMix(name: "network", faults: ["partition", "slow", "transfer"]),
        FaultMix(name: "addresses", faults: ["copied-nodes", "slow-names", "partition"]),
        FaultMix(name: "late", faults: ["late-cut", "stale-leader", "lame-handover"]),
        FaultMix(name: "disks", faults: ["power", "sync-error", "disk-full", "disk-stall"]),
        FaultMix(name: "crowded", faults: ["crowded-disk", "kill", "transfer"]),
        FaultMix(name: "copies", faults: ["last-copies", "cut-election", "restored"]),
        FaultMix(name: "members", faults: ["members", "install-cut", "partition", "kill"]),
        FaultMix(name: "outages", faults: ["power", "partition", "install-cut", "pause"]),
        FaultMix(name: "decay", faults: ["corruption", "clock", "kill"]),
        FaultMix(name: "slow", faults: ["slow-disks", "narrow-link"]),
        FaultMix(name: "hung", faults: ["hung-minority", "hung-majority"]),
        FaultMix(name: "overload", faults: ["overload", "narrow-load"]),
        FaultMix(name: "defaults", faults: ["pause-thread", "removed-files", "kill"], usesDefaultSettings: true),
    ]
}
