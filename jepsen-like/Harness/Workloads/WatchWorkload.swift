import Client
import HistoryCheckers
import JSON

/// Subscribers that are told of every memory stored, in the order of the log, whoever leads.
///
/// Mneme tells them by webhooks, at least once each. Two receivers subscribe before the first write. A repeat under the
/// same delivery number does not count as a second event.
public struct WatchWorkload: Workload {
    public let name = "watch"
    public let summary = "two subscribers are told of every stored memory: no gap, one order"
    private static let receivers = 2
    /// How long the last deliveries are waited for.
    private static let patience = Duration.seconds(30)
    /// What one receiver was told so long before the end the other must have been told too. What takes effect at the
    /// very end is held against nobody. Less than the patience, so that no write of the run itself gets by.
    private static let headStartNanoseconds: Int64 = 25_000_000_000

    public init() {}
    public func problem(with database: any Database) -> String? {
        needsMneme(database)
            ?? ((database as? MnemeDatabase)?.options.namespaces == nil ? nil : "receivers listen on loopback only")
    }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        for number in 1...Self.receivers {
            let receiver = try await HookReceiver(name: "w\(number)", process: -1 - number, recorder: bed.recorder)
            bed.keep(receiver)
            let answer = await MnemeDatabase.send(
                .post("/api/v1/subscriptions", ["url": .string(receiver.url)]),
                on: NodeConnection(bed.database.endpoint(of: 0)))
            guard case .ok = answer else { throw HarnessError("cannot subscribe: \(answer)") }
        }
    }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let request = ClientRequest.post(
            "/api/v1/memories",
            ["title": .string("news \(number)"), "content": "to be told", "namespace": "news"])
        let key = JSONValue.integer(Int64(number))
        await worker.perform("write", key, shown: { $0["id"] ?? .null }) { await MnemeDatabase.send(request, on: $0) }
        if worker.dice.chance(1, of: 5) { await Self.list(&worker) }
    }

    /// Rows with the index of their last change, which for these is that of their store.
    private static func list(_ worker: inout Worker) async {
        await worker.perform("list", shown: { $0["count"] ?? .null }) {
            await MnemeDatabase.read(
                ClientRequest(method: "GET", target: "/api/v1/memories?namespace=news&limit=5"), on: $0)
        }
    }

    public func finish(_ worker: inout Worker) async {
        await Self.list(&worker)
        guard worker.number == 0 else { return }
        await Self.waitForDeliveries(worker.bed)
        // Its place in the history says until when the receivers were given time.
        await Self.list(&worker)
    }

    /// The last ones may still be on their way: until both were told of every acknowledged write, and of the same
    /// others.
    private static func waitForDeliveries(_ bed: TestBed) async {
        let deadline = ContinuousClock.now + patience
        while ContinuousClock.now < deadline {
            let events = bed.recorder.events
            let wanted = Set(events.filter { $0.kind == .ok && $0.function == "write" }.map(\.value))
            let told = (1...receivers).map { number in
                Set(events.filter { $0.process == -1 - number && $0.kind == .ok }.compactMap { $0.value["memory"] })
            }
            if told.allSatisfy({ $0 == told[0] && wanted.isSubset(of: $0) }) { return }
            guard await pause(.milliseconds(200)) else { return }
        }
    }

    public func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement] {
        let (known, strangers) = Self.indexed(calls)
        var judgement = WatchJudge.judge(known, allowsRepeats: true)
        judgement.fact("events_of_unanswered_writes", strangers.count)
        // Each of them has to come from a write of which nobody knows the end. One that was called failed is not told of.
        let unknown = calls.count { $0.function == "write" && $0.outcome == .unknown }
        if strangers.count > unknown {
            judgement.violated("\(strangers.count) memories were told of, but only \(unknown) writes have no known end")
        }
        return [judgement, Self.judgeCompleteness(calls)]
    }

    /// Whether each receiver was told of every acknowledged write, and of what the other was told of: a write that took
    /// effect is for both, whatever became of its answer.
    private static func judgeCompleteness(_ calls: [Call]) -> Judgement {
        var judgement = Judgement("watch-complete")
        let wanted = Set(calls.filter { $0.function == "write" && $0.outcome == .ok }.map(\.output))
        let end = calls.last { $0.function == "list" }?.invokedNanoseconds ?? 0
        let events = calls.filter { $0.function == "event" }
        for number in 1...receivers {
            let told = Set(events.filter { $0.process == -1 - number }.compactMap { $0.output["memory"] })
            let missing = wanted.subtracting(told).count
            if missing > 0 {
                judgement.violated("receiver w\(number) was never told of \(missing) acknowledged writes")
            }
            for event in events where event.invokedNanoseconds < end - headStartNanoseconds {
                guard let memory = event.output["memory"], !wanted.contains(memory), !told.contains(memory) else {
                    continue
                }
                judgement.violated(
                    "receiver w\(number) was never told of a write without an answer, and the other was\n\(event)",
                    events: [event.invoked])
            }
        }
        if wanted.isEmpty { judgement.doubt("nothing was written") }
        return judgement
    }

    /// A delivery names a memory; its index is that of the write that was answered with this memory.
    private static func indexed(_ calls: [Call]) -> ([Call], strangers: Set<JSONValue>) {
        var indexes: [JSONValue: UInt64] = [:]
        for call in calls where call.function == "write" && call.outcome == .ok { indexes[call.output] = call.index }
        var strangers: Set<JSONValue> = []
        let known = calls.compactMap { call -> Call? in
            var call = call
            switch call.function {
            case "write": call.key = call.output.stringValue
            case "event":
                let memory = call.output["memory"] ?? .null
                guard let index = indexes[memory] else {
                    strangers.insert(memory)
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
        return (known, strangers)
    }
}
