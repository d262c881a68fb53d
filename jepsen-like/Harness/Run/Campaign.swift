import Foundation
import HistoryCheckers
import JSON
import Report

/// A series of runs and their combined results.
///
/// Only one cluster runs at a time, because two would distort each other's measurements.
public struct Campaign: Sendable {
    /// One combination of a workload and a fault mix.
    public struct Cell: Sendable {
        public var workload: String
        public var mix: FaultMix
        /// The size of the cluster, or nil for that of the campaign.
        public var nodes: Int?
        /// The operations per second, or nil for those of the campaign.
        public var rate: Int?
        public init(workload: String, mix: FaultMix, nodes: Int? = nil) {
            self.nodes = nodes
            self.workload = workload
            self.mix = mix
        }
    }
    /// The outcome of running one cell.
    public struct Row: Sendable {
        public var cell: Cell
        public var seed: UInt64
        /// Nil if the harness itself failed. `failure` then gives the reason.
        public var result: RunResult?
        public var failure: String?
        public var started: String
        public var directory: String
        /// The command line that repeats the run.
        public var commandLine: String

        public init(cell: Cell, seed: UInt64, started: String, options: RunOptions) {
            self.cell = cell
            self.seed = seed
            self.started = started
            directory = options.directory
            commandLine = options.commandLine
        }

        public var verdict: CheckResult.Validity { result?.verdict ?? .unknown }
        /// The p99 time from a fault to the first successful request that began after it, for the slowest kind of
        /// fault.
        public var recoveryMilliseconds: Double? {
            let slowest = result?.recoveries.filter { !$0.kind.hasPrefix("end-") }
                .compactMap { $0.firstSuccess.p99 }.max()
            return slowest.map { Double($0) / 1_000_000 }
        }
    }

    /// Combines every workload with every mix. The `expiry` workload gets no clock faults, because it needs correct
    /// clocks. `webhooks` gets no copied nodes, which would send its events again.
    public static func cells(workloads: [String], mixes: [FaultMix]) -> [Cell] {
        workloads.flatMap { workload in
            mixes.map { mix in
                var mix = mix
                if workload == "expiry" { mix.faults.removeAll { $0 == "clock" } }
                if workload == "webhooks" { mix.faults.removeAll { $0 == CopiedNodesNemesis.kind } }
                return Cell(workload: workload, mix: mix)
            }
        }
    }

    /// Writes `index.html`, which lists the runs and links to their reports.
    public static func writeIndex(_ rows: [Row], to directory: String, title: String) throws(HarnessError) {
        let page = IndexPage(rows: rows.map(indexRow), title: title)
        do { try Data(page.html().utf8).write(to: URL(fileURLWithPath: directory + "/index.html")) } catch {
            throw HarnessError("the index page cannot be written: \(error)")
        }
    }

    private static func indexRow(_ row: Row) -> IndexPage.Row {
        let calls = row.result?.calls ?? 0
        return IndexPage.Row(
            started: row.started, database: row.result?.options.database.rawValue ?? "mneme",
            workload: row.cell.workload,
            faults: row.cell.mix.faults, operationCount: calls, result: row.verdict,
            recoveryP99Milliseconds: row.recoveryMilliseconds,
            unknownShare: row.result.flatMap { calls == 0 ? nil : Double($0.unknown) / Double(calls) },
            path: (row.directory as NSString).lastPathComponent + "/report.html")
    }
}
