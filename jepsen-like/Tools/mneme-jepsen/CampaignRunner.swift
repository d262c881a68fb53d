import ArgumentParser
import ClusterTools
import Foundation
import Harness
import HistoryCheckers
import Posix
import Report

/// Runs the cells of a campaign in sequence, and prints a line for each and a Markdown table of recovery times.
struct CampaignRunner {
    let common: CommonOptions
    let seconds: Int
    let title: String
    private let console = Console()

    init(common: CommonOptions, seconds: Int, title: String) {
        self.common = common
        self.seconds = seconds
        self.title = title
    }

    /// - Throws: `ExitCode` unless every run passed.
    func run(_ cells: [Campaign.Cell]) async throws {
        let first = common.freshSeed()
        var rows: [Campaign.Row] = []
        console.line("\(cells.count) runs of \(seconds) s with faults; seeds from \(first)")
        console.line(
            "\("WORKLOAD".padded(12)) \("FAULTS".padded(10)) \("CALLS".padded(7)) \("HAPPENED".padded(46)) VERDICT"
        )
        for (number, cell) in cells.enumerated() {
            let seed = first + UInt64(number)
            let row = try await run(cell, seed)
            rows.append(row)
            console.line(Self.line(row))
            for text in Self.findings(row) { console.line("    \(text)") }
        }
        try Campaign.writeIndex(rows, to: common.load.results, title: title)
        let (broken, unknown) = (rows.count { $0.verdict == .invalid }, rows.count { $0.verdict == .unknown })
        console.line()
        for changes in CheckedChanges.totals(rows.flatMap { $0.result?.summary.changes ?? [] }) {
            console.line(changes.line)
        }
        console.line("\n" + RecoveryTable(rows).markdown)
        console.line(
            "\(rows.count) runs, \(rows.reduce(0) { $0 + ($1.result?.calls ?? 0) }) operations, "
                + "\(broken) broken, \(unknown) unknown"
        )
        console.line("reports: \(common.load.results)/index.html")
        if broken > 0 {
            console.line("FAILED: a guarantee was violated")
            throw ExitCode.broken
        }
        if unknown > 0 {
            console.line("INCONCLUSIVE: something could not be checked")
            throw ExitCode.undecided
        }
        console.line("PASSED: every guarantee held")
    }

    private func run(_ cell: Campaign.Cell, _ seed: UInt64) async throws -> Campaign.Row {
        let mix = common.smallDisks == nil ? cell.mix : cell.mix.onSmallDisks
        var options = try common.runOptions(
            workload: cell.workload, faults: mix.faults, seed: seed,
            name: "\(cell.workload)-\(cell.mix.name)-\(seed)")
        options.seconds = seconds
        options.rate = cell.rate ?? options.rate
        options.nodes = cell.nodes ?? common.nodes
        options.usesDefaultSettings = mix.usesDefaultSettings
        var row = Campaign.Row(
            cell: cell, seed: seed, started: ISO8601DateFormatter().string(from: Date()),
            options: options)
        let fixed = options
        let (outcome, signal) = await SignalTrap.run {
            () async -> Result<RunResult, HarnessError> in
            do throws(HarnessError) { return .success(try await Run(fixed) { _ in }.run()) } catch {
                return .failure(error)
            }
        }
        if let signal { throw ExitCode(128 + signal) }
        switch outcome {
        case .success(let result): row.result = result
        case .failure(let error): row.failure = error.description
        }
        return row
    }

    private static func line(_ row: Campaign.Row) -> String {
        var faults = (row.result?.faults ?? [:]).sorted { $0.key < $1.key }.map { "\($0.key) \($0.value.proven)" }
        if let nodes = row.cell.nodes { faults.append("on \(nodes) nodes") }
        return
            "\(row.cell.workload.padded(12)) \(row.cell.mix.name.padded(10)) \("\(row.result?.calls ?? 0)".padded(7)) "
            + "\(faults.joined(separator: ", ").padded(46)) \(row.verdict.rawValue)"
    }

    private static func findings(_ row: Campaign.Row) -> [String] {
        guard row.verdict != .valid else { return [] }
        let texts = row.result?.summary.findingLines(countMax: 2) ?? ["the harness failed: \(row.failure ?? "")"]
        return texts + ["to repeat: \(row.commandLine)"]
    }
}

/// The time until the first successful operation after each kind of fault, over all runs.
struct RecoveryTable {
    private var samples: [String: [Int64]] = [:]
    private var faultCounts: [String: Int] = [:]

    init(_ rows: [Campaign.Row]) {
        for result in rows.compactMap(\.result) {
            for recovery in result.recoveries where !recovery.kind.hasPrefix("end-") {
                samples[recovery.kind, default: []] += recovery.firstSuccess.nanoseconds
            }
            for (kind, tally) in result.faults { faultCounts[kind, default: 0] += tally.proven }
        }
    }

    var markdown: String {
        var lines = [
            "| fault | times | next answer, ms: p50 | p99 | slowest |", "|---|---:|---:|---:|---:|",
        ]
        for kind in samples.keys.sorted() {
            let times = DurationQuantiles(samples[kind] ?? [])
            let text = { (value: Int64?) in value.map { "\($0 / 1_000_000)" } ?? "–" }
            lines.append(
                "| \(kind) | \(faultCounts[kind] ?? 0) | \(text(times.p50)) | \(text(times.p99)) | \(text(times.maximum)) |"
            )
        }
        return lines.joined(separator: "\n")
    }
}
