import Client
import HistoryCheckers
import JSON

/// Checks that webhook subscribers are notified of every stored memory in log order, across leader changes.
///
/// Mneme delivers each event at least once. Two receivers subscribe before the first write. A redelivery with the same
/// delivery number does not count as a second event.
public struct WebhookWorkload: Workload {
    public let name = "webhooks"
    public let summary = "two webhook subscribers must receive every stored memory, without gaps and in the same order"
    private static let receivers = 2
    /// How long to wait for the last deliveries.
    private static let deliveryTimeout = Duration.seconds(30)
    /// An event that one receiver got at least this long before the end must have reached the other too. Later events
    /// are exempt. This is less than `deliveryTimeout`, so that every write from the fault phase is covered.
    private static let headStartNanoseconds: Int64 = 25_000_000_000

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? {
        needsMneme(database)
            ?? ((database as? MnemeDatabase)?.options.namespaces == nil ? nil : "receivers listen on loopback only")
    }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        for number in 1...Self.receivers {
            let receiver = try await HookReceiver(name: "w\(number)", process: -1 - number, recorder: bed.recorder)
            bed.addReceiver(receiver)
            let result = await MnemeDatabase.send(
                .post("/api/v1/subscriptions", ["url": .string(receiver.url)]),
                on: NodeConnection(bed.database.endpoint(of: 0)))
            guard case .ok = result else { throw HarnessError("cannot subscribe: \(result)") }
        }
    }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let request = ClientRequest.post(
            "/api/v1/memories",
            ["title": .string("news \(number)"), "content": "to be told", "namespace": "news"])
        let key = JSONValue.integer(Int64(number))
        await worker.perform("write", key, summarize: { $0["id"] ?? .null }) {
            await MnemeDatabase.send(request, on: $0)
        }
        if worker.rng.chance(1, of: 5) { await Self.list(&worker) }
    }

    /// Lists a few rows. They are never updated, so the index of their last change is that of their store.
    private static func list(_ worker: inout Worker) async {
        await worker.perform("list", summarize: { $0["count"] ?? .null }) {
            await MnemeDatabase.read(
                ClientRequest(method: "GET", target: "/api/v1/memories?namespace=news&limit=5"), on: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        await Self.list(&worker)
        guard worker.number == 0 else { return }
        await Self.waitForDeliveries(worker.bed)
        // The time of this read marks in the history how long the receivers were given.
        await Self.list(&worker)
    }

    /// Waits until both receivers have the same events, including one for every acknowledged write.
    private static func waitForDeliveries(_ bed: TestBed) async {
        let deadline = ContinuousClock.now + deliveryTimeout
        while ContinuousClock.now < deadline {
            let events = bed.recorder.events
            let wanted = Set(events.filter { $0.kind == .ok && $0.function == "write" }.map(\.value))
            let delivered = (1...receivers).map { number in
                Set(events.filter { $0.process == -1 - number && $0.kind == .ok }.compactMap { $0.value["memory"] })
            }
            if delivered.allSatisfy({ $0 == delivered[0] && wanted.isSubset(of: $0) }) { return }
            guard await pause(.milliseconds(200)) else { return }
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        let (known, unmatched) = Self.indexed(calls)
        var judgement = WebhookChecker.check(known, allowsRepeats: true)
        judgement.addStatistic("events_of_unanswered_writes", unmatched.count)
        // Each unmatched event must come from a write with an unknown outcome. A write that failed must not be
        // delivered.
        let unknown = calls.count { $0.function == "write" && $0.outcome == .unknown }
        if unmatched.count > unknown {
            judgement.addViolation(
                """
                \(unmatched.count) unacknowledged memories were delivered, but only \(unknown) writes have an unknown \
                outcome
                """
            )
        }
        return [judgement, Self.checkCompleteness(calls)]
    }

    /// Checks that each receiver got every acknowledged write and everything that the other receiver got. A write that
    /// took effect must reach both, even if its response was lost.
    private static func checkCompleteness(_ calls: [Call]) -> CheckResult {
        var judgement = CheckResult("webhooks-complete")
        let wanted = Set(calls.filter { $0.function == "write" && $0.outcome == .ok }.map(\.output))
        let end = calls.last { $0.function == "list" }?.invokedNanoseconds ?? 0
        let events = calls.filter { $0.function == "event" }
        for number in 1...receivers {
            let delivered = Set(events.filter { $0.process == -1 - number }.compactMap { $0.output["memory"] })
            let missing = wanted.subtracting(delivered).count
            if missing > 0 {
                judgement.addViolation("receiver w\(number) never received \(missing) acknowledged writes")
            }
            for event in events where event.invokedNanoseconds < end - headStartNanoseconds {
                guard let memory = event.output["memory"], !wanted.contains(memory), !delivered.contains(memory) else {
                    continue
                }
                judgement.addViolation(
                    "receiver w\(number) never received an indeterminate write that the other receiver did\n\(event)",
                    events: [event.invoked])
            }
        }
        if wanted.isEmpty { judgement.markUnknown("nothing was written") }
        return judgement
    }

    /// Gives each delivery the log index of the write that returned the same memory id, and collects the ids that match
    /// no write.
    private static func indexed(_ calls: [Call]) -> ([Call], unmatched: Set<JSONValue>) {
        var indexes: [JSONValue: UInt64] = [:]
        for call in calls where call.function == "write" && call.outcome == .ok { indexes[call.output] = call.index }
        var unmatched: Set<JSONValue> = []
        let known = calls.compactMap { call -> Call? in
            var call = call
            switch call.function {
            case "write": call.key = call.output.stringValue
            case "event":
                let memory = call.output["memory"] ?? .null
                guard let index = indexes[memory] else {
                    unmatched.insert(memory)
                    return nil
                }
                call.output = [
                    "watcher": call.output["watcher"] ?? .null, "index": .integer(Int64(index)), "key": memory,
                    "delivery": call.output["delivery"] ?? .null,
                ]
                call.input = call.output
            default: return nil
            }
            return call
        }
        return (known, unmatched)
    }
}
