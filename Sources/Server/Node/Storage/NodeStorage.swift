import Dispatch
import Foundation
import Logging
import MnemeStore
import Raft
import RaftAdapter
import Service

/// Measures a data directory's disk usage: at start-up to set its budget, and later for the status and the metrics.
struct NodeStorage: Sendable {
    private typealias Sizes = [StorageReport.Part: UInt64]

    let budget: StorageBudget
    private let root: String
    private let checkpointBytes: Int
    /// Listing a directory can block on the disk, so it must not run on an event loop.
    private let queue = DispatchQueue(label: "mneme-storage")

    init(_ configuration: ServeConfiguration) {
        root = configuration.dataDirectory
        let full = StorageBudget(capacityBytes: Self.capacityBytes(root), segmentBytesMax: configuration.segmentBytes)
        // Only a node that stops when idle starts often enough for its segments to follow its data.
        if configuration.personal?.stopsWhenIdle == true {
            let dataBytes = Self.sizes(in: ["\(root)/store"])[.database, default: 0]
            budget = full.withSmallSegments(dataBytes: dataBytes, freeBytes: Self.freeBytes(near: "\(root)/log"))
        } else {
            budget = full
        }
        checkpointBytes = budget.fit(configuration.nodeOptions).checkpointBytes
    }

    /// Returns the options for a new log in `root`. They are sized to the free space alone, because the files that are
    /// already there are not deleted.
    static func newLogOptions(in root: String, segmentBytesMax: Int) -> LogOptions {
        StorageBudget(capacityBytes: freeBytes(near: "\(root)/log"), segmentBytesMax: segmentBytesMax).fit(LogOptions())
    }

    /// Returns the free space at `path` or its nearest existing ancestor. If that is unknown, it returns a very large
    /// value.
    static func freeBytes(near path: String) -> UInt64 {
        var path = path
        while path != ".", path != "/", access(path, F_OK) != 0 { path = RestoreStaging.parent(of: path) }
        return PosixStoreFiles().freeBytes(path) ?? 1 << 50
    }

    /// Returns the disk space available to this node: its files plus the free space. If log and store are on different
    /// volumes, the smaller one counts.
    private static func capacityBytes(_ root: String) -> UInt64 {
        var capacities: [dev_t: UInt64] = [:]
        for path in ["\(root)/log", "\(root)/store"] {
            var status = stat()
            guard stat(path, &status) == 0 || stat(root, &status) == 0 else { continue }
            capacities[status.st_dev, default: freeBytes(near: path)] += sizes(in: [path]).values.reduce(0, +)
        }
        return capacities.values.min() ?? freeBytes(near: root)
    }

    static func spareBytes(in root: String) -> UInt64 { sizes(in: ["\(root)/log"])[.spares, default: 0] }

    private static func sizes(in directories: [String]) -> Sizes {
        var sizes = Sizes()
        var open = directories
        while let directory = open.popLast() {
            // A directory that was removed in the meantime uses no space.
            for name in (try? PosixStoreFiles().names(in: directory)) ?? [] {
                var status = stat()
                if name.hasPrefix("generation-") {
                    open.append("\(directory)/\(name)")
                } else if let part = part(of: name), stat("\(directory)/\(name)", &status) == 0 {
                    sizes[part, default: 0] += UInt64(status.st_size)
                }
            }
        }
        return sizes
    }

    private static func part(of name: String) -> StorageReport.Part? {
        let prefixes: KeyValuePairs<String, StorageReport.Part> = [
            "wal-": .log, "segment-": .spares, "state.db-wal": .writeAhead, "state.db": .database, "vectors-": .vectors,
            "incoming-": .snapshots, "outgoing-": .snapshots,
        ]
        return prefixes.first { name.hasPrefix($0.key) }?.value
    }

    /// - Parameter shortage: that of the node's `SpaceReserve`.
    func report(_ gauges: NodeGauges, shortage: DiskSpace?) async -> StorageReport {
        await withCheckedContinuation { continuation in
            queue.async { continuation.resume(returning: measure(gauges, shortage: shortage)) }
        }
    }

    private func measure(_ gauges: NodeGauges, shortage: DiskSpace? = nil) -> StorageReport {
        let log = budget.fit(LogOptions())
        let store = budget.fit(StoreOptions())
        let space = shortage ?? gauges.current.storage
        let lowMarkBytes = UInt64(budget.lowMarkBytes)
        let sizes = Self.sizes(in: ["\(root)/log", "\(root)/store"])
        let free = min(Self.freeBytes(near: "\(root)/log"), Self.freeBytes(near: "\(root)/store"))
        // These parts have no fixed budget. They may grow until only their safety margin is free.
        func growthLimit(_ part: StorageReport.Part, marginBytes: UInt64) -> UInt64 {
            sizes[part, default: 0] + free - min(free, marginBytes)
        }
        var report = StorageReport()
        report.capacityBytes = budget.capacityBytes
        report.freeBytes = space?.freeBytes
        report.minimumFreeBytes = max(space?.wantedBytes ?? 0, lowMarkBytes)
        report.isLow = space?.isLow ?? false
        report.refusal = space?.refusal
        report.bytes = sizes
        // The oldest and the newest segment are only partly in use.
        report.budgetBytes[.log] = log.keepBytesMax + UInt64(clamping: checkpointBytes + 2 * log.segmentBytes)
        report.budgetBytes[.spares] = UInt64((1 + log.reserveSegments) * log.segmentBytes)
        report.budgetBytes[.writeAhead] = UInt64(store.pinnedWALBytesMax)
        report.budgetBytes[.database] = growthLimit(.database, marginBytes: lowMarkBytes)
        report.budgetBytes[.snapshots] = growthLimit(.snapshots, marginBytes: store.snapshotMarginBytes)
        report.budgetBytes[.vectors] = growthLimit(.vectors, marginBytes: UInt64(store.vectorMarginBytes))
        if let space, space.isLow {
            report.problems = ["the disk \(space.problem), so new writes are refused"]
        }
        report.problems += gauges.problems.current.map(\.text)
        return report
    }

    /// Logs the storage budget, and returns gauges that log storage problems as they appear and clear.
    /// - Parameter isAlone: Whether this is a single-node cluster, which needs no space for snapshots.
    func makeGauges(isAlone: Bool, logger: Logger) -> NodeGauges {
        let problems = StorageProblems { text, isWarning in logger.log(level: isWarning ? .warning : .info, "\(text)") }
        let gauges = NodeGauges(problems: problems)
        let report = measure(gauges)
        let parts = StorageReport.Part.allCases.map { part in
            let bytes = report.bytes[part, default: 0]
            let budget = report.budgetBytes[part, default: 0]
            return "\(part.rawValue) \(bytes >> 20) of \(budget >> 20) MiB (\(report.percent(budget))%)"
        }
        logger.info(
            "storage budget for \(report.capacityBytes >> 20) MiB of disk space: \(parts.joined(separator: ", "))")
        if !isAlone, report.budgetBytes[.snapshots, default: 0] < report.bytes[.database, default: 0] {
            logger.warning(
                "\(root) has too little free space for a second copy of its database, so snapshots will be delayed")
        }
        return gauges
    }
}
