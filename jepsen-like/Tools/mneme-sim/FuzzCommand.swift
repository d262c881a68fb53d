import ArgumentParser
import Foundation
import Fuzzers

/// `mneme-sim fuzz`: runs the fuzzers on large numbers of adversarial inputs.
///
/// Failed inputs are listed on standard output after each target. An input that crashes the process is not identified;
/// find it by narrowing the range with `--first` and `--count`.
struct FuzzCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fuzz",
        abstract: "Fuzz the decoders, the full-text queries and every HTTP route.",
        discussion: """
            mneme-sim fuzz --count 1000000
            mneme-sim fuzz --target bodies --seed 7 --first 41 --count 1     # rerun one input

            The same seed and number give the same input. For bodies, the preceding inputs must also be the same. The \
            exit code is 1 if any input was handled incorrectly.
            """)

    enum Target: String, ExpressibleByArgument, CaseIterable { case commands, queries, bodies }

    @Option(help: "commands, queries or bodies. By default, all three.")
    var target: Target?
    @Option(help: "The seed from which all inputs are derived.")
    var seed: UInt64 = 1
    @Option(help: "The number of the first input.")
    var first: UInt64 = 1
    @Option(help: "The number of inputs per target.")
    var count: UInt64 = 1_000_000

    func validate() throws {
        guard (1...1_000_000_000).contains(count) else {
            throw ValidationError("--count must be 1 to 1000000000 (got \(count))")
        }
    }

    func run() async throws {
        var isClean = true
        for each in target.map({ [$0] }) ?? Target.allCases {
            let began = ContinuousClock.now
            let report: FuzzReport
            switch each {
            case .commands: report = await fuzz(CommandFuzzer(seed: seed))
            case .queries: report = await fuzz(try QueryFuzzer(seed: seed))
            case .bodies: report = await fuzz(try BodyFuzzer())
            }
            let seconds = (ContinuousClock.now - began).components.seconds
            print("\(each.rawValue): \(report.attempts) inputs, \(report.failures.count) failed, \(seconds) s")
            for failure in report.failures {
                isClean = false
                print("    input \(failure.number) of seed \(seed): \(failure.problem.prefix(3_000))")
            }
        }
        if !isClean { throw ExitCode(1) }
    }

    private func fuzz(_ fuzzer: some Fuzzer) async -> FuzzReport {
        var fuzzer = fuzzer
        return await fuzzer.run(seed: seed, numbers: first...(first + count - 1))
    }
}
