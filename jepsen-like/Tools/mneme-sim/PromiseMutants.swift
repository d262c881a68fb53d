// Bugs of the store that break a promise to somebody, and whether the judge of promises notices each.
//
// A bug counts as found only if the judge reports the particular promise that it breaks.

#if MUTANTS
import StateMachine
import StoreSimulation

enum PromiseMutants {
    private static let broken: [(number: Int, promise: Promise)] = [
        (62, .life), (63, .key), (64, .recall), (67, .approvedLife), (68, .condition), (69, .approver), (70, .policy),
        (71, .door), (72, .importedLife), (73, .votes), (74, .tag), (76, .policy),
    ]

    /// - Returns: whether each was found in nine of ten attempts at least.
    static func hunt(attempts: Int, steps: Int) throws -> Bool {
        try broken.map { number, promise in
            try StoreMutant.hunt(number, breaking: promise.rawValue, attempts: attempts) { seed in
                var run = try PromiseRun(seed: seed)
                return try run.perform(steps: steps)[promise] != nil
            }
        }.allSatisfy { $0 }
    }
}

/// Bugs of open transactions and of the cluster's model, each with the words of its finding.
enum StoreRunMutants {
    private static let transactions = [(110, "a read saw only"), (111, "a checkpoint names"), (112, "without a gap")]
    private static let models = [(113, "recall has row"), (114, "recall has row"), (115, "the choice of the model")]

    /// - Returns: whether each was found in nine of ten attempts at least.
    static func hunt(attempts: Int) throws -> Bool {
        // A start forgets what was wrong in memory alone, so only about one run in ten ends with such a bug in sight.
        try [(transactions, true, 10), (models, false, 50)].flatMap { bugs, hasSmallDisks, seedCount in
            try bugs.map { number, words in
                try StoreMutant.hunt(number, breaking: words, attempts: attempts, seedCount: UInt64(seedCount)) {
                    seed in
                    try StoreRun(seed: seed, hasSmallDisks: hasSmallDisks).perform().findings.contains {
                        $0.contains(words)
                    }
                }
            }
        }.allSatisfy { $0 }
    }
}

extension StoreMutant {
    /// Prints a row of a table, and returns whether the bug was found in nine of ten attempts at least.
    fileprivate static func hunt(
        _ number: Int, breaking promise: String, attempts: Int, seedCount: UInt64 = 10,
        isFound: (_ seed: UInt64) throws -> Bool
    ) throws -> Bool {
        chosen = number
        defer { chosen = 0 }
        let found = try (0..<UInt64(attempts)).count { attempt in
            let first = 1 + attempt * seedCount
            return try (first..<first + seedCount).contains(where: isFound)
        }
        print(
            "| \(all.first { $0.number == number }?.description ?? "M\(number)") | \(promise) | \(found)/\(attempts) |")
        return found * 10 >= attempts * 9
    }
}
#endif
