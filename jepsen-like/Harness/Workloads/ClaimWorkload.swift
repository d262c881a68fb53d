import HistoryCheckers
import JSON

/// Tests mutual exclusion: of all agents that claim a task, only one holds it until it releases it.
///
/// A claim is a register that holds its owner, and is taken by a conditional write when it is free. A client releases
/// only a claim that it is certain to hold.
public struct ClaimWorkload: Workload {
    public let name = "claims"
    public let summary = "agents claim tasks; no task may have two owners at once"
    private static let tasksAtOnce = 3
    private static let claimsPerTask = 60

    public init() {}

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        // A claim with an unknown outcome may never be released, so the workload keeps moving on to new tasks.
        let generation = number / (Self.tasksAtOnce * Self.claimsPerTask)
        let key = "t\(generation * Self.tasksAtOnce + Int.random(in: 0..<Self.tasksAtOnce, using: &worker.rng))"
        let (database, owner) = (worker.bed.database, JSONValue.string("owner \(number)"))
        guard case .ok(let holder, let version, _) = await RegisterWorkload.read(key, at: worker.home, &worker),
            holder.isNull || holder == "free"
        else { return }
        let claimed = await worker.perform(
            "cas", key: key, [holder, owner], at: worker.home, summarize: { _ in [holder, owner] }
        ) {
            await database.perform(.write(key, owner, version.map { .version($0) } ?? .absent), on: $0)
        }
        guard case .ok(_, let version, _) = claimed, let version else { return }
        await pause(worker.rng.exponentialDelay(meanMilliseconds: 15))
        await worker.perform("cas", key: key, [owner, "free"], at: worker.home, summarize: { _ in [owner, "free"] }) {
            await database.perform(.write(key, "free", .version(version)), on: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        let last = worker.bed.uniqueNumber() / (Self.tasksAtOnce * Self.claimsPerTask)
        for task in 0..<(last + 1) * Self.tasksAtOnce {
            await RegisterWorkload.read("t\(task)", &worker)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [ClaimChecker.check(calls), RegisterHistoryChecker.check(calls, limits: limits)]
    }
}
