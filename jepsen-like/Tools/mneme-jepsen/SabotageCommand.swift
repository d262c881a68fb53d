import ArgumentParser
import ClusterTools
import Harness
import HistoryCheckers

/// `mneme-jepsen sabotage`: checks that the harness detects deliberate bugs in itself, and nodes that lie.
///
/// Each bug gets the run that is most likely to expose it. A lie gets the workload of `make faults`.
struct SabotageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sabotage",
        abstract: "Break the harness or a promise on purpose, one at a time, and check that no such run passes.",
        discussion: """
            The bugs in the harness are H1 to H12. A lie is named KIND-ACTION, and is told by a proxy in front of the \
            nodes. KIND is memories, links, policies or approvals. ACTION is dropped, altered, refused, delayed or \
            repeated for every change, the same with -rarely for one in eight, or lost or revived for a single object.
            """)

    private static let triesMax = 3

    @OptionGroup var common: CommonOptions
    @Option(help: "Comma-separated bugs and lies, or 'bugs' or 'lies' for all of them. (default: both)")
    var only: String?
    @Option(help: "Number of runs for each, which must all detect it.")
    var attempts = 1

    func run() async throws {
        guard attempts > 0 else { throw ValidationError("--attempts must be at least 1") }
        let names = ["bugs", "lies"] + Sabotage.allCases.map(\.rawValue) + Lie.all.map(\.name)
        let chosen = try Selection.of(only, from: names, flag: "--only") ?? names
        let console = Console()
        var missed = 0
        for _ in 0..<attempts {
            for sabotage in Sabotage.allCases where chosen.contains("bugs") || chosen.contains(sabotage.rawValue) {
                let result = try await Runner.run(try options(for: sabotage), console: console, isQuiet: true)
                let label = "\(sabotage.rawValue.padded(4)) \(sabotage)"
                let findings = result.judgements.flatMap { $0.violations + $0.unknownReasons }
                missed += try report(label, findings.first, result, console)
            }
            for lie in Lie.all where chosen.contains("lies") || chosen.contains(lie.name) {
                let result = try await runUntilTold(lie, console)
                let violation = result.judgements.first { $0.name == lie.kind.rawValue }?.violations.first
                missed += try report(lie.name, Self.wasTold(in: result) ? violation : nil, result, console)
            }
        }
        guard missed == 0 else { throw ExitCode.broken }
    }

    /// Repeats a run in which no change suited the lie, as on a slow machine. A run with the lie is never repeated.
    private func runUntilTold(_ lie: Lie, _ console: Console) async throws -> RunResult {
        var triesLeft = Self.triesMax
        while true {
            let result = try await Runner.run(try options(for: lie), console: console, isQuiet: true)
            triesLeft -= 1
            if Self.wasTold(in: result) || triesLeft == 0 { return result }
        }
    }

    private static func wasTold(in result: RunResult) -> Bool {
        result.judgements.contains { $0.name == "lie" && $0.validity == .valid }
    }

    /// Prints the outcome of a run, and returns 1 if it missed the sabotage.
    private func report(
        _ label: String, _ finding: CheckResult.Finding?, _ result: RunResult, _ console: Console
    ) throws -> Int {
        guard let finding else {
            console.line("\(label.padded(27)) MISSED  \(result.options.directory)")
            for line in result.summary.findingLines(countMax: 1) { console.line("    \(line)") }
            try RunDirectory.markAsFailed(result.options.directory)
            return 1
        }
        console.line("\(label.padded(27)) noticed \(finding.text.prefix { $0 != "\n" }.prefix(160))")
        try RunDirectory.markAsExpected(result.options)
        return 0
    }

    private func options(for lie: Lie) throws -> RunOptions {
        var options = try common.runOptions(
            workload: ChangesWorkload().name, faults: [], seed: common.freshSeed(), name: "sabotage-\(lie.name)")
        options.seconds = 3
        options.nodes = 3
        options.rate = max(options.rate, 400)
        options.lie = lie
        return options
    }

    private func options(for sabotage: Sabotage) throws -> RunOptions {
        var options = try common.runOptions(
            workload: "register", faults: Self.faults(sabotage), seed: common.freshSeed(),
            name: "sabotage-\(sabotage.rawValue)")
        options.seconds = 8
        options.nodes = 3
        options.sabotage = sabotage
        if sabotage == .unknownAsFailed {
            // This bug shows only when a write takes effect without a response and is read later. A high rate keeps
            // many writes in flight when a leader is killed or isolated, and the whole set is read at the end.
            options.workload = "set"
            options.seconds = 30
            options.rate = max(options.rate, 400)
            options.quietMilliseconds = 300
        }
        if sabotage == .skippedCountsAsDone { options.database = .etcd }
        return options
    }

    private static func faults(_ sabotage: Sabotage) -> [String] {
        switch sabotage {
        case .idlePartitions: ["partition"]
        case .missingShim: ["power"]
        // The clock fault is skipped on etcd, which cannot load the clock shim.
        case .skippedCountsAsDone: ["clock"]
        case .unknownAsFailed: ["kill", "partition", "pause"]
        case .deadTargets, .blindJudges, .lateInvocations, .onlyReads, .oneFinalReader, .tiredSearch,
            .sharedProcess, .partialDigest:
            ["kill"]
        }
    }
}
