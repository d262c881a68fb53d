// Mutation tests for the store: bugs that break a user-facing guarantee, each of which `PromiseChecker` must detect.
//
// A bug counts as detected only if the checker reports the specific guarantee that it breaks.

#if MUTANTS
import MnemeStore
import StoreSimulation

enum PromiseMutants {
    private static let broken: [(number: Int, promise: Promise)] = [
        (62, .life), (63, .key), (64, .recall), (67, .approvedLife), (68, .condition), (69, .approver), (70, .policy),
        (71, .door), (72, .importedLife), (73, .votes), (74, .tag), (76, .policy), (137, .search), (138, .search),
        (139, .search),
    ]

    /// Returns whether every mutant was detected in at least nine of ten attempts.
    static func hunt(attempts: Int, steps: Int) throws -> Bool {
        try broken.map { number, promise in
            try StoreMutant.hunt(number, breaking: promise.rawValue, attempts: attempts) { seed in
                var run = try PromiseRun(seed: seed)
                return try run.perform(steps: steps)[promise] != nil
            }
        }.allSatisfy { $0 }
    }
}

/// The rules of earlier releases for removals by time, each with a phrase that its finding must contain.
enum RemovalMutants {
    /// Returns whether every mutant was detected in at least nine of ten attempts.
    static func hunt(attempts: Int) throws -> Bool {
        try [(193, "early"), (194, "space is not freed")].map { number, phrase in
            try StoreMutant.hunt(number, breaking: "removal by time", attempts: attempts) { seed in
                var run = try RemovalRun(seed: seed)
                return try run.perform()?.contains(phrase) == true
            }
        }.allSatisfy { $0 }
    }
}

/// Mutants in open transactions, the embedding model and records, each with a phrase that its finding must contain.
enum StoreRunMutants {
    private static let transactions = [(110, "a read saw only"), (111, "a checkpoint names"), (112, "without a gap")]
    private static let models = [(113, "index has row"), (114, "index has row"), (115, "model selection")]
    private static let records = [(134, "promise records"), (135, "promise records")]

    /// Returns whether every mutant was detected in at least nine of ten attempts.
    static func hunt(attempts: Int) throws -> Bool {
        // A restart clears in-memory corruption, so only about one run in ten ends with such a bug still visible.
        try [(transactions, true, 10), (models, false, 50), (records, false, 50)].flatMap {
            bugs, hasSmallDisks, seedCount in
            try bugs.map { number, phrase in
                try StoreMutant.hunt(number, breaking: phrase, attempts: attempts, seedCount: UInt64(seedCount)) {
                    seed in
                    try StoreRun(seed: seed, hasSmallDisks: hasSmallDisks).perform().findings.contains {
                        $0.contains(phrase)
                    }
                }
            }
        }.allSatisfy { $0 }
    }
}

/// Mutants that let a recall miss an acknowledged write, in an open transaction or in an image.
enum RecallHistoryMutants {
    /// Returns whether the control passed, and every mutant was detected in at least nine of ten attempts.
    static func hunt(attempts: Int) throws -> Bool {
        func isWrong(seed: UInt64) throws -> Bool {
            var run = try RecallHistoryRun(seed: seed)
            return try run.perform() != nil
        }
        if let seed = try (1..<1 + 10 * UInt64(attempts)).first(where: isWrong) {
            print("the recall history of seed \(seed) is wrong without a mutant")
            return false
        }
        return try (Array(116...119) + [195]).map {
            try StoreMutant.hunt($0, breaking: "recall history", attempts: attempts, isFound: isWrong)
        }.allSatisfy { $0 }
    }
}

extension StoreMutant {
    /// Prints one table row, and returns whether the mutant was detected in at least nine of ten attempts.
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
