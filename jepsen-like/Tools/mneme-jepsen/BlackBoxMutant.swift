/// A deliberate bug that clients can observe, with the workload and faults that expose it fastest.
///
/// The checkers do not know about the mutant, so the same run without it must pass.
struct BlackBoxMutant {
    var label: String
    var workload: String
    var faults: [String]
    var nodes = 3
    /// The duration of one run. Every fault is injected at least once however short it is, and a later run may catch
    /// what this one misses.
    var seconds = 8
    /// Additional flags for every node.
    var serveArguments: [String] = []
    /// The indices of the nodes that have the bug, or nil for all nodes.
    var affectedNodes: Set<Int>?
    /// Whether the bug is in the clients instead of the nodes.
    var isClientBug = false
    /// Operations per second, instead of the default.
    var rate: Int?

    var needsModel: Bool { workload == "meaning" }

    static let all = [
        elections, reads, disks, logs, snapshots, store, promises, rules, keys, watches, leases, histories, erasures,
        records,
    ].flatMap(\.self)

    /// Flags that cause a checkpoint every second or two and retain few log entries before it.
    private static let smallLogs = ["--keep-entries", "50", "--checkpoint-bytes", "65536"]

    private static let elections = [
        BlackBoxMutant(label: "M01", workload: "register", faults: ["cut-election"]),
        BlackBoxMutant(label: "M13", workload: "register", faults: ["stale-leader"]),
        BlackBoxMutant(label: "M20", workload: "register", faults: ["isolate"]),
        BlackBoxMutant(label: "M25", workload: "register", faults: ["members"]),
    ]

    private static let reads = [
        BlackBoxMutant(label: "M07", workload: "register", faults: ["lame-handover"]),
        BlackBoxMutant(label: "M15", workload: "register", faults: ["stale-leader"]),
        // Needs a follower that stays connected to the old leader.
        BlackBoxMutant(label: "M16", workload: "register", faults: ["stale-leader"], nodes: 5),
        // On slow links, a request is resent before its response arrives.
        BlackBoxMutant(label: "M17", workload: "register", faults: ["lame-handover"]),
        BlackBoxMutant(label: "M18", workload: "leased-reads", faults: ["late-cut"]),
        // A node applies an entry only after it is on its own disk, so a slow disk makes the node lag.
        BlackBoxMutant(label: "M19", workload: "register", faults: ["disk-stall"]),
    ]

    private static let disks = [
        BlackBoxMutant(label: "M12", workload: "changes", faults: ["last-copies-stall"]),
        BlackBoxMutant(label: "M14", workload: "changes", faults: ["last-copies-stall"]),
        BlackBoxMutant(label: "M39", workload: "set", faults: ["last-copies-sync-error"]),
        BlackBoxMutant(label: "M40", workload: "set", faults: ["last-copies-full"]),
        BlackBoxMutant(label: "M58", workload: "set", faults: ["last-copies-new-file"]),
    ]

    private static let logs = [
        BlackBoxMutant(label: "M30", workload: "set", faults: ["blackout"], serveArguments: smallLogs),
        BlackBoxMutant(label: "M37", workload: "set", faults: ["last-copies-damage"]),
        BlackBoxMutant(label: "M38", workload: "set", faults: ["last-copies-damage"]),
        BlackBoxMutant(label: "M41", workload: "set", faults: ["blackout"], serveArguments: smallLogs),
    ]

    private static let snapshots = [
        BlackBoxMutant(label: "M27", workload: "bank", faults: ["install-cut"], serveArguments: smallLogs),
        BlackBoxMutant(label: "M29", workload: "set", faults: ["install-cut"], serveArguments: smallLogs),
        BlackBoxMutant(
            label: "M31", workload: "bank", faults: ["install-cut", "kill"], seconds: 15, serveArguments: smallLogs),
        BlackBoxMutant(label: "M32", workload: "set", faults: ["failpoint-install"], serveArguments: smallLogs),
        BlackBoxMutant(
            label: "M42", workload: "meaning", faults: ["install"], seconds: 12, serveArguments: smallLogs,
            rate: 30),
    ]

    private static let promises = [
        BlackBoxMutant(label: "M62", workload: "lives", faults: ["clock-ahead"]),
        BlackBoxMutant(label: "M63", workload: "bank", faults: ["clock-ahead"]),
        BlackBoxMutant(label: "M64", workload: "lives", faults: []),
        BlackBoxMutant(label: "M66", workload: "set", faults: ["restored"]),
        BlackBoxMutant(label: "M67", workload: "approvals", faults: []),
        BlackBoxMutant(label: "M68", workload: "approvals", faults: []),
        BlackBoxMutant(label: "M69", workload: "approvals", faults: []),
        BlackBoxMutant(label: "M70", workload: "policies", faults: []),
        BlackBoxMutant(label: "M71", workload: "policies", faults: []),
        BlackBoxMutant(label: "M72", workload: "lives", faults: []),
        BlackBoxMutant(label: "M73", workload: "approvals", faults: []),
        BlackBoxMutant(label: "M74", workload: "lives", faults: []),
        BlackBoxMutant(label: "M75", workload: "memories", faults: ["install"], serveArguments: smallLogs, rate: 400),
        BlackBoxMutant(label: "M76", workload: "policies", faults: []),
    ]

    private static let rules = (80...91).map { BlackBoxMutant(label: "M\($0)", workload: "rules", faults: []) }

    private static let keys = [
        BlackBoxMutant(label: "M100", workload: "keys", faults: ["slow"]),
        BlackBoxMutant(label: "M101", workload: "keys", faults: ["slow"]),
        BlackBoxMutant(label: "M102", workload: "keys", faults: ["kill"]),
        BlackBoxMutant(label: "M103", workload: "keys", faults: ["slow"]),
        BlackBoxMutant(label: "M104", workload: "rights", faults: []),
        BlackBoxMutant(label: "M105", workload: "rights", faults: []),
        BlackBoxMutant(label: "M106", workload: "signatures", faults: []),
        BlackBoxMutant(label: "M107", workload: "signatures", faults: []),
    ]

    private static let watches = [
        BlackBoxMutant(label: "M120", workload: "watch", faults: []),
        BlackBoxMutant(label: "M121", workload: "watch", faults: []),
        BlackBoxMutant(label: "M122", workload: "watch", faults: []),
        BlackBoxMutant(label: "M123", workload: "watch", faults: ["partition"]),
    ]

    private static let leases = [
        BlackBoxMutant(label: "M124", workload: "leases", faults: []),
        BlackBoxMutant(label: "M125", workload: "leases", faults: []),
        BlackBoxMutant(label: "M126", workload: "leases", faults: []),
        BlackBoxMutant(label: "M127", workload: "leases", faults: ["clock"]),
    ]

    private static let histories = (128...130).map { BlackBoxMutant(label: "M\($0)", workload: "history", faults: []) }

    private static let erasures = [
        BlackBoxMutant(label: "M131", workload: "erasure", faults: []),
        BlackBoxMutant(label: "M132", workload: "erasure", faults: []),
        BlackBoxMutant(label: "M133", workload: "erasure", faults: ["partition"]),
    ]

    private static let records = (134...136).map { BlackBoxMutant(label: "M\($0)", workload: "records", faults: []) }

    private static let store = [
        BlackBoxMutant(label: "M28", workload: "bank", faults: ["kill"]),
        BlackBoxMutant(label: "M34", workload: "bank", faults: ["kill"]),
        BlackBoxMutant(label: "M43", workload: "memories", faults: [], rate: 400),
        BlackBoxMutant(label: "M45", workload: "governance", faults: []),
        BlackBoxMutant(label: "M46", workload: "bank", faults: ["kill"], isClientBug: true),
        // Simulates one node on an older build.
        BlackBoxMutant(label: "M47", workload: "governance", faults: [], affectedNodes: [2]),
        BlackBoxMutant(label: "M137", workload: "memories", faults: [], rate: 400),
        BlackBoxMutant(label: "M138", workload: "memories", faults: [], rate: 400),
        BlackBoxMutant(label: "M195", workload: "memories", faults: [], rate: 400),
    ]
}
