import Client
import HistoryCheckers
import JSON

/// Clients reuse a few titles across a cluster, a single Mneme node and two v0.6.3 nodes, and no acknowledged memory
/// may
/// be lost (`TitleScenario`, `TitleChecker`).
public struct TitleWorkload: Workload {
    public static let plain = TitleWorkload(name: "titles", delayMilliseconds: 0)
    public static let delayed = TitleWorkload(name: "titles-delayed", delayMilliseconds: 50)

    private static let scenarioLength = 10
    /// Far longer than two catch-up intervals plus a sender's maximum backoff.
    private static let settleLimit = Duration.seconds(90)
    /// Longer than the catch-up interval and the relay delay.
    private static let checkPause = Duration.milliseconds(2_500)

    public let name: String
    /// The one-way delay between any two stores.
    private let delayMilliseconds: Int
    public let isInMesh = true
    public var summary: String {
        "titles are deleted, reused, renamed and swapped across Mneme and v0.6.3, with \(delayMilliseconds) ms of delay"
    }

    public func unsupportedReason(with database: any Database) -> String? {
        MeshWorkload().unsupportedReason(with: database)
    }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        await bed.mesh?.proxy.setBaseDelay(milliseconds: delayMilliseconds)
        try await bed.mesh?.start(beside: bed.database)
    }

    public func step(_ worker: inout Worker) async {
        guard let mesh = worker.bed.mesh else { return }
        let usable = worker.rng.chance(1, of: 2) ? MeshChecker.mnemeStores : StoreMesh.names
        var scenario = TitleScenario(
            namespace: "t\(worker.bed.uniqueNumber())", stores: usable.shuffled(using: &worker.rng),
            length: Self.scenarioLength)
        while !worker.bed.isStoppingClients, var write = scenario.next(using: &worker.rng) {
            let storeIndex = StoreMesh.names.firstIndex(of: write.store) ?? 0
            let connection =
                storeIndex == 0
                ? worker.connection(to: worker.nextNode())
                : NodeConnection(mesh.endpoint(of: storeIndex, worker.bed.database))
            await worker.perform(TitleChecker.writeFunction, key: write.row.namespace, write.json, named: write.store) {
                await write.perform { await Self.send($0, $1, $2, on: connection) }
                return Self.operationResult(of: write)
            }
            scenario.record(write)
            // Half of the requests follow immediately, while the previous one is still being replicated to the peers.
            if worker.rng.chance(1, of: 2) { await pause(worker.rng.exponentialDelay(meanMilliseconds: 200)) }
        }
    }

    private static func send(
        _ method: String, _ target: String, _ body: JSONValue?, on connection: NodeConnection
    ) async -> (TitleWrite.Outcome, JSONValue) {
        let request =
            body.map { ClientRequest.with(method, target, $0) } ?? ClientRequest(method: method, target: target)
        switch await MeshScenario.send(request, on: connection) {
        case .ok(let result, _, _):
            return (result["told"] == true ? .replicated : .committed, result["answer"] ?? .null)
        case .failed, .mismatch: return (.refused, .null)
        case .unknown: return (.unknown, .null)
        }
    }

    private static func operationResult(of write: TitleWrite) -> OperationResult {
        switch write.outcome {
        case .refused: .failed("refused")
        case .unknown: .unknown("no response")
        case .replicated, .committed:
            .ok(["id": .string(write.row.id), "outcome": .string(write.outcome.rawValue)], version: nil, index: nil)
        }
    }

    /// Lists all stores until the check passes twice in a row, because a late row can undo a state that was correct.
    public func finish(_ worker: inout Worker) async {
        // Every node must serve reads. The digest comparison checks that all nodes have the same rows.
        let count = ClientRequest(method: "GET", target: "/api/v1/stats")
        _ = await worker.perform("read", summarize: { $0["total"] ?? .null }) {
            await MnemeDatabase.read(count, on: $0)
        }
        guard worker.number == 0, let mesh = worker.bed.mesh else { return }
        let bed = worker.bed
        // The final check reports a history that cannot be paired.
        let writes = TitleChecker.writes(in: (try? Call.pair(bed.recorder.events)) ?? [])
        let deadline = ContinuousClock.now + Self.settleLimit
        var stores: [String: [TitleRow]] = [:]
        var goodChecks = 0
        while goodChecks < 2, ContinuousClock.now < deadline, await pause(Self.checkPause) {
            for (storeIndex, name) in StoreMesh.names.enumerated() {
                let connection = NodeConnection(mesh.endpoint(of: storeIndex, bed.database))
                let (_, page) = await Self.send("GET", "/api/v1/sync/since?limit=10000", nil, on: connection)
                stores[name] = page["memories"]?.arrayValue?.map(TitleRow.init)
            }
            goodChecks = TitleChecker.check(writes, finalState: stores).validity == .valid ? goodChecks + 1 : 0
        }
        for (name, rows) in stores.sorted(by: { $0.key < $1.key }) {
            await worker.perform(TitleChecker.listFunction, .string(name), named: name) {
                .ok(.array(rows.map(\.json)), version: nil, index: nil)
            }
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [TitleChecker.check(calls)] }
}
