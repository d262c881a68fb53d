import HistoryCheckers
import JSON

/// Tests session guarantees: a client that switches nodes must never see a state older than one it has already seen.
///
/// Every written value is unique, so a read shows which write it saw.
public struct SessionWorkload: Workload {
    public let name = "sessions"
    public let summary = "clients keep switching nodes; they must see their own writes and never read an older state"
    private static let keys = 6

    public init() {}

    public func step(_ worker: inout Worker) async {
        if worker.rng.chance(1, of: 3) { worker.move() }
        let key = "x\(Int.random(in: 0..<Self.keys, using: &worker.rng))"
        if worker.rng.chance(1, of: 2) {
            await RegisterWorkload.read(key, at: worker.home, &worker)
        } else {
            let value = JSONValue.integer(Int64(worker.bed.uniqueNumber()))
            await RegisterWorkload.write(key, value, at: worker.home, &worker)
        }
    }

    public func finish(_ worker: inout Worker) async {
        for key in 0..<Self.keys { await RegisterWorkload.read("x\(key)", &worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [SessionHistoryChecker.check(calls), IndexOrderChecker.check(calls)]
    }
}
