/// Bugs of the store that break a promise to somebody, and whether the judge of promises notices each.
///
/// A bug counts as found only if the judge reports the particular promise that it breaks.
#if MUTANTS
import StateMachine
import StoreSimulation

enum PromiseMutants {
    private static let broken: [(number: Int, promise: Promise)] = [
        (62, .life), (63, .key), (64, .recall), (67, .approvedLife), (68, .condition), (69, .approver), (70, .policy),
        (71, .door), (72, .importedLife), (73, .votes), (74, .tag), (76, .policy),
    ]
    private static let seedsPerAttempt: UInt64 = 10

    /// - Returns: whether each was found in nine of ten attempts at least.
    static func hunt(attempts: Int, steps: Int) throws -> Bool {
        defer { StoreMutant.chosen = 0 }
        var areAllFound = true
        for (number, promise) in broken {
            StoreMutant.chosen = number
            var found = 0
            for attempt in 0..<UInt64(attempts) {
                let first = 1 + attempt * seedsPerAttempt
                for seed in first..<first + seedsPerAttempt {
                    var run = try PromiseRun(seed: seed)
                    guard try run.perform(steps: steps)[promise] != nil else { continue }
                    found += 1
                    break
                }
            }
            let name = StoreMutant.all.first { $0.number == number }?.description ?? "M\(number)"
            print("| \(name) | \(promise.rawValue) | \(found)/\(attempts) |")
            areAllFound = areAllFound && found * 10 >= attempts * 9
        }
        return areAllFound
    }
}
#endif
