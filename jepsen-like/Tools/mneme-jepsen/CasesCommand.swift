import ArgumentParser
import ClusterTools
import Harness
import Posix

/// `mneme-jepsen cases`: runs the named cases S1 to S24 and D1 to D6 in sequence.
struct CasesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cases",
        abstract:
            "Run scripted cases: situations in which ai-memory v0.6.3 loses or mixes up memories, and disk damage.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Comma-separated cases, such as S5,S8. (default: all)")
    var only: String?
    @Flag(help: "Print a Markdown table at the end.")
    var markdown = false

    func run() async throws {
        guard !common.namespaces else {
            throw ValidationError(
                "--namespaces is not supported: these cases hold back single messages, which only the proxy can do")
        }
        let numbers = try Selection.of(only, from: NamedCase.all.map(\.number), flag: "--only")
        let chosen = NamedCase.all.filter { numbers?.contains($0.number) ?? true }
        let seed = common.freshSeed()
        let console = Console()
        let (outcome, signal) = await SignalTrap.run { () async -> Result<[CaseResult], any Error> in
            var results: [CaseResult] = []
            for scenario in chosen where !Task.isCancelled {
                let result: CaseResult
                do { result = try await runCase(scenario, seed, console) } catch { return .failure(error) }
                guard !Task.isCancelled else { break }
                results.append(result)
                console.line(Self.line(scenario, result))
            }
            return .success(results)
        }
        let results = try outcome.get()
        if let signal {
            Console.error("interrupted; all nodes were stopped and their files removed")
            throw ExitCode(128 + signal)
        }
        if markdown { console.line("\n" + Self.table(chosen, results)) }
        let broken = results.count { if case .broken = $0.failure { true } else { false } }
        let unprovoked = results.count { $0.failure != nil } - broken
        console.line("\(results.count) cases, \(broken) broken, \(unprovoked) not provoked")
        if broken + unprovoked > 0 {
            console.line("histories, data and logs of these cases: \(common.load.results)/case-…")
        }
        if broken > 0 { throw ExitCode.broken }
        if unprovoked > 0 { throw ExitCode.undecided }
    }

    /// The number of attempts, each on a new cluster, for a case that fails to set up its situation. On a busy machine
    /// the timing is easy to miss.
    private static let triesMax = 3

    private func runCase(_ scenario: NamedCase, _ seed: UInt64, _ console: Console) async throws -> CaseResult {
        var tries = 1
        while true {
            let options = try common.runOptions(
                workload: "cases", faults: [], seed: seed, name: "case-\(scenario.number)")
            var result = await Self.runOnce(scenario, options)
            result.tries = tries
            guard case .unprovoked(let reason) = result.failure, tries < Self.triesMax, !Task.isCancelled else {
                return result
            }
            console.line("\(scenario.number.padded(5)) try \(tries) of \(Self.triesMax), not provoked: \(reason)")
            tries += 1
        }
    }

    private static func runOnce(_ scenario: NamedCase, _ options: RunOptions) async -> CaseResult {
        do throws(HarnessError) { return try await CaseRun(scenario, options).run() } catch {
            return CaseResult(
                number: scenario.number, failure: .unprovoked("the harness failed: \(error)"), milliseconds: 0)
        }
    }

    private static let titleWidth = NamedCase.all.map(\.title.count).max() ?? 0
    private static let legacyBehaviourWidth = NamedCase.all.map(\.legacyBehaviour.count).max() ?? 0

    private static func line(_ scenario: NamedCase, _ result: CaseResult) -> String {
        "\(scenario.number.padded(5)) \(scenario.title.padded(titleWidth))  "
            + "v0.6.3: \(scenario.legacyBehaviour.padded(legacyBehaviourWidth))  "
            + "\(outcomeText(result)) \(result.milliseconds) ms"
    }

    private static func outcomeText(_ result: CaseResult) -> String {
        let tries = result.tries > 1 ? " at try \(result.tries)" : ""
        return switch result.failure {
        case nil: "held\(tries)"
        case .broken(let reason): "BROKEN\(tries): \(reason)"
        case .unprovoked(let reason): "NOT PROVOKED\(tries): \(reason)"
        }
    }

    private static func table(_ cases: [NamedCase], _ results: [CaseResult]) -> String {
        var lines = ["| | situation | ai-memory v0.6.3 | Mneme | ms |", "|---|---|---|---|---:|"]
        for (scenario, result) in zip(cases, results) {
            // Escape "|", which would end the table cell.
            let verdict = outcomeText(result).split(separator: "\n")[0].replacing("|", with: "\\|")
            lines.append(
                """
                | \(scenario.number) | \(scenario.title) | \(scenario.legacyBehaviour) | \(verdict) | \
                \(result.milliseconds) |
                """
            )
        }
        return lines.joined(separator: "\n")
    }
}
