import ArgumentParser
import ClusterTools
import Harness
import HistoryCheckers

/// `mneme-jepsen sabotage`: the harness is made wrong in twelve ways, and each has to show.
///
/// Each sabotage gets the run in which it is most likely to show.
struct SabotageCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sabotage",
        abstract: "Make the harness itself wrong, in one way after another, and see that no such run passes.")

    @OptionGroup var common: CommonOptions

    func run() async throws {
        let console = Console()
        var missed = 0
        for way in Sabotage.allCases {
            var options = try common.runOptions(
                workload: "register", faults: Self.faults(way), seed: common.freshSeed(),
                name: "sabotage-\(way.rawValue)")
            options.seconds = 8
            options.nodes = 3
            options.sabotage = way
            if way == .unknownAsFailed {
                // It shows only in a write that took effect, was not answered, and is read later: many writes are under way
                // when a leader dies or hears nobody, and a set is read as a whole at the end.
                options.workload = "set"
                options.seconds = 30
                options.rate = max(options.rate, 400)
                options.quietMilliseconds = 300
            }
            if way == .skippedCountsAsDone { options.database = .etcd }
            let result = try await Runner.run(options, console: console)
            let reason = result.judgements.flatMap { judgement in
                (judgement.violations + judgement.doubts).map {
                    "\(judgement.name): \($0.text.split(separator: "\n")[0])"
                }
            }.first
            let isSeen = result.verdict != .valid
            missed += isSeen ? 0 : 1
            console.line(
                "\(way.rawValue.padded(4)) \("\(way)".padded(22)) \(isSeen ? "noticed" : "MISSED ") \(reason ?? "")")
        }
        guard missed == 0 else { throw ExitCode.broken }
    }

    private static func faults(_ way: Sabotage) -> [String] {
        switch way {
        case .idlePartitions: ["partition"]
        case .missingShim: ["power"]
        // etcd cannot be given another clock.
        case .skippedCountsAsDone: ["clock"]
        case .unknownAsFailed: ["kill", "partition", "pause"]
        case .deadTargets, .blindJudges, .lateInvocations, .onlyReads, .oneFinalReader, .tiredSearch,
            .sharedProcess, .partialDigest:
            ["kill"]
        }
    }
}
