import ArgumentParser
import ClusterTools
import Harness
import HistoryCheckers

/// `mneme-jepsen sabotage`: enables each of twelve deliberate bugs in the harness, and checks that each is detected.
///
/// Each bug gets the run that is most likely to expose it.
struct SabotageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sabotage",
        abstract: "Enable one deliberate bug in the harness at a time, and check that no such run passes.")

    @OptionGroup var common: CommonOptions

    func run() async throws {
        let console = Console()
        var missed = 0
        for sabotage in Sabotage.allCases {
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
            let result = try await Runner.run(options, console: console)
            let reason = result.judgements.flatMap { judgement in
                (judgement.violations + judgement.unknownReasons).map {
                    "\(judgement.name): \($0.text.split(separator: "\n")[0])"
                }
            }.first
            let isSeen = result.verdict != .valid
            missed += isSeen ? 0 : 1
            console.line(
                """
                \(sabotage.rawValue.padded(4)) \("\(sabotage)".padded(22)) \(isSeen ? "noticed" : "MISSED ") \
                \(reason ?? "")
                """
            )
        }
        guard missed == 0 else { throw ExitCode.broken }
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
