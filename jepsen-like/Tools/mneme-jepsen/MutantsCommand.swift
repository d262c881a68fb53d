import ArgumentParser
import ClusterTools
import Harness
import HistoryCheckers

/// `mneme-jepsen mutants`: enables deliberate bugs in the nodes, which the harness must detect from the outside.
///
/// An attempt repeats runs until its time is up. The mutant counts as caught when one of them fails.
struct MutantsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants",
        abstract: "Run a test build with one deliberate bug at a time, and check that each is detected.",
        discussion: "--mneme must be an executable built with MNEME_MUTANTS=1; see 'make mutants-real'.")

    @OptionGroup var common: CommonOptions
    @Option(help: "Comma-separated mutants. (default: all that clients can observe)") var only: String?
    @Option(help: "Number of attempts per mutant.") var attempts = 1
    @Option(help: "Time limit of one attempt, in minutes.") var minutes = 10
    @Flag(help: "Repeat the runs without any bug; each must pass, or a caught mutant proves nothing.") var control =
        false

    func run() async throws {
        let console = Console()
        let wanted = try Selection.of(only, from: BlackBoxMutant.all.map(\.label), flag: "--only")
        var skipped = 0
        var survivors: [String] = []
        for mutant in BlackBoxMutant.all where wanted?.contains(mutant.label) ?? true {
            if mutant.needsModel, common.model == nil {
                console.line("\(mutant.label.padded(5)) skipped: needs --model")
                skipped += 1
                continue
            }
            if control {
                if try await !passes(mutant, console) { survivors.append(mutant.label) }
                continue
            }
            var caught = 0
            for attempt in 1...attempts {
                let begun = ContinuousClock.now
                let found = try await detect(mutant, console)
                caught += found == nil ? 0 : 1
                let time = Console.seconds(ContinuousClock.now - begun)
                console.line("\(mutant.label.padded(5)) attempt \(attempt): \(found ?? "SURVIVED") (\(time) s)")
            }
            if caught * 10 < attempts * 9 { survivors.append("\(mutant.label) \(caught)/\(attempts)") }
        }
        guard survivors.isEmpty else {
            let what = control ? "did not pass without a bug" : "missed too often"
            console.line("\(what): \(survivors.joined(separator: ", "))")
            throw ExitCode.broken
        }
        guard skipped == 0 else {
            console.line("inconclusive: \(skipped) mutants were skipped")
            throw ExitCode.undecided
        }
        console.line(control ? "every run without a bug passed" : "every mutant was caught")
    }

    private func passes(_ mutant: BlackBoxMutant, _ console: Console) async throws -> Bool {
        var isSound = true
        for attempt in 1...attempts {
            var options = try options(for: mutant)
            options.mutant = nil
            options.clientMutant = false
            let result = try await Runner.run(options, console: console, isQuiet: true)
            let alarm = Self.firstViolation(in: result)
            isSound = isSound && result.verdict == .valid
            console.line("\(mutant.label.padded(5)) control \(attempt): \(alarm ?? result.verdict.rawValue)")
        }
        return isSound
    }

    /// Repeats runs until one detects the mutant. Returns the violation, or nil if time runs out.
    private func detect(_ mutant: BlackBoxMutant, _ console: Console) async throws -> String? {
        let deadline = ContinuousClock.now + .seconds(60 * minutes)
        while ContinuousClock.now < deadline {
            let result = try await Runner.run(try options(for: mutant), console: console, isQuiet: true)
            guard let alarm = Self.firstViolation(in: result) else { continue }
            try RunDirectory.markAsExpected(result.options)
            return alarm
        }
        return nil
    }

    private func options(for mutant: BlackBoxMutant) throws -> RunOptions {
        let seed = UInt64.random(in: 1...999_999_999)
        var options = try common.runOptions(
            workload: mutant.workload, faults: mutant.faults, seed: seed, name: "mutant-\(mutant.label)")
        options.nodes = mutant.nodes
        options.seconds = mutant.seconds
        options.mutant = mutant.isClientBug ? nil : mutant.label
        options.mutantNodes = mutant.affectedNodes
        options.clientMutant = mutant.isClientBug
        options.isTestBuild = true
        options.rate = mutant.rate ?? common.load.rate
        options.serveArguments = mutant.serveArguments
        // Without vector search, computing embeddings would only waste CPU time.
        options.modelDirectory = mutant.needsModel ? common.model : nil
        return options
    }

    /// Returns the first violation as one line.
    private static func firstViolation(in result: RunResult) -> String? {
        guard let judgement = result.judgements.first(where: { $0.validity == .invalid }) else { return nil }
        let text = judgement.violations.first?.text.split(separator: "\n").first.map(String.init) ?? ""
        return "\(judgement.name): \(text.prefix(160))"
    }
}
