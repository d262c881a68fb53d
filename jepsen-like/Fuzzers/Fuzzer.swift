import Randomness

/// Generates adversarial inputs deterministically and checks how the system handles each.
///
/// An input depends only on the seed and its number, so that a failing input can be reproduced on its own.
public protocol Fuzzer {
    /// Generates and runs one input. Returns a description of the failure, or nil if the input was handled correctly.
    mutating func attempt(_ random: inout FuzzRandom) async -> String?
}

/// The result of a fuzzing run.
public struct FuzzReport: Sendable {
    public var attempts = 0
    /// The number and failure description of each input that failed.
    public var failures: [(number: UInt64, problem: String)] = []
}

extension Fuzzer {
    /// Runs a range of inputs.
    /// - Parameters:
    ///   - seed: The seed from which all inputs are derived.
    ///   - numbers: The input numbers. Each input is generated from only `seed` and its number.
    ///   - failuresMax: The number of failures after which the run stops.
    ///   - begin: Called before each input, so that a crash can be attributed to it.
    /// - Returns: The number of inputs tried, and the failures.
    public mutating func run(
        seed: UInt64, numbers: ClosedRange<UInt64>, failuresMax: Int = 10, begin: (UInt64) -> Void = { _ in }
    ) async -> FuzzReport {
        var report = FuzzReport()
        for number in numbers {
            begin(number)
            var random = FuzzRandom(seed: seed, number: number)
            report.attempts += 1
            if let problem = await attempt(&random) {
                report.failures.append((number, problem))
                if report.failures.count >= failuresMax { break }
            }
        }
        return report
    }
}

/// A random number generator with one stream per input.
public struct FuzzRandom: RandomNumberGenerator, Sendable {
    private var base: SplitMix64

    init(seed: UInt64, number: UInt64) {
        base = SplitMix64(seed: seed &* 0xA24B_AED4_963E_E407 ^ number &* 0x9FB2_1C65_1E98_DF25)
        _ = next()
    }

    public mutating func next() -> UInt64 { base.next() }

    mutating func below(_ bound: Int) -> Int { Int(next() % UInt64(max(1, bound))) }
    mutating func oneIn(_ count: Int) -> Bool { below(count) == 0 }
    mutating func pick<Element>(_ elements: [Element]) -> Element { elements[below(elements.count)] }
}
