import HistoryCheckers
import JSON

/// Adds elements to shared sets. An acknowledged element must never be missing from a read.
///
/// In Mneme an element is a memory, so this also tests listing memories. Each set stays small enough to be read in one
/// request.
public struct SetWorkload: Workload {
    public let name = "set"
    public let summary = "clients add elements and read the whole set; no acknowledged element may be lost"
    private static let elementsPerSet = 300
    /// A history with a single key is inconclusive, so even a short run on slow nodes must reach a second set.
    private static let elementsInFirstSet = 20

    public init() {}

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let set = "s\(Self.setNumber(of: number))"
        if worker.rng.chance(1, of: 4) { return await Self.read(set, &worker) }
        let (database, element) = (worker.bed.database, "e\(number)")
        await worker.perform("add", key: set, .string(element), summarize: { _ in .null }) {
            await database.perform(.add(element, to: set), on: $0)
        }
    }

    private static func setNumber(of element: Int) -> Int {
        (element + elementsPerSet - elementsInFirstSet) / elementsPerSet
    }

    private static func read(_ set: String, _ worker: inout Worker) async {
        let database = worker.bed.database
        await worker.perform("read", key: set) { await database.perform(.elements(of: set), on: $0) }
    }

    public func finish(_ worker: inout Worker) async {
        for set in 0...Self.setNumber(of: worker.bed.uniqueNumber()) { await Self.read("s\(set)", &worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [SetChecker.check(calls)] }
}
