import HistoryCheckers
import JSON

/// Increments shared counters with conditional writes. An increment must count at most once, even if its response is
/// lost.
public struct CounterWorkload: Workload {
    public let name = "counter"
    public let summary = "clients increment and read counters; no increment may be lost or applied twice"
    private static let counters = 4
    private static let attemptsMax = 8

    public init() {}

    public func step(_ worker: inout Worker) async {
        let key = "c\(Int.random(in: 0..<Self.counters, using: &worker.rng))"
        if worker.rng.chance(1, of: 2) { return await Self.read(key, &worker) }
        let amount = Int64.random(in: 1...5, using: &worker.rng)
        let database = worker.bed.database
        await worker.perform("add", key: key, .integer(amount), summarize: { _ in .null }) { connection in
            for _ in 0..<Self.attemptsMax {
                let found = await database.perform(.read(key), on: connection)
                guard case .ok(let value, let version, _) = found else { return found }
                let sum = JSONValue.integer(Int64(value.integerValue ?? 0) + amount)
                let condition = version.map { StoreOperation.Condition.version($0) } ?? .absent
                let written = await database.perform(.write(key, sum, condition), on: connection)
                if case .mismatch = written { continue }
                return written
            }
            return .mismatch
        }
    }

    private static func read(_ key: String, _ worker: inout Worker) async {
        let database = worker.bed.database
        await worker.perform("read", key: key, summarize: { $0.isNull ? 0 : $0 }) {
            await database.perform(.read(key), on: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        for counter in 0..<Self.counters { await Self.read("c\(counter)", &worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [CounterChecker.check(calls)] }
}
