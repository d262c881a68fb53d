import Client
import HistoryCheckers
import JSON

/// Sends random requests of all kinds through the nodes in turn, and compares the responses with `RulesModel`.
///
/// Each client runs one `RulesScenario` after another. A scenario ends early if no node reports the outcome of a
/// request.
public struct RulesWorkload: Workload {
    public let name = "rules"
    public let summary =
        "random requests through all nodes must agree with a model of visibility, permissions and expiry"
    /// Effectively disables periodic garbage collection, because the model must know when an expired memory is
    /// collected. One collection still follows each start, and ends the scenarios that it affects.
    public let serveArguments = ["--gc-interval", "86400"]
    private static let steps = 100
    private static let attemptsMax = 12

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    /// Sends a dry run to each node, which succeeds only once the node is at the feature level that has these rules.
    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let request = ClientRequest.post("/api/v1/archive", ["ids": [], "dry_run": true])
        for nodeIndex in 0..<bed.database.initialMemberCount {
            let result = await MnemeDatabase.send(request, on: NodeConnection(bed.database.endpoint(of: nodeIndex)))
            guard case .ok = result else { throw HarnessError("the rules are not in force: \(result)") }
        }
    }

    public func step(_ worker: inout Worker) async { await Self.runScenario(&worker, endsWithRun: true) }
    public func finish(_ worker: inout Worker) async { await Self.runScenario(&worker, endsWithRun: false) }

    private static func runScenario(_ worker: inout Worker, endsWithRun: Bool) async {
        let (bed, number) = (worker.bed, worker.bed.uniqueNumber())
        let connections = (0..<bed.database.initialMemberCount).map { worker.connection(to: $0) }
        var turn = number
        var scenario = RulesScenario(number: number, seed: bed.seed, nowSeconds: UnixSeconds.now) { request in
            // Every write has an idempotency key, so it can be retried until a node responds.
            for _ in 0..<attemptsMax where !(endsWithRun && bed.isOver) {
                turn += 1
                if let reply = await reply(to: request, on: connections[turn % connections.count]) { return reply }
                await pause(.milliseconds(100))
            }
            return nil
        }
        let promise: JSONValue = [
            "promise": "model", "story": .integer(Int64(number)), "expects": ["disagreement": .null],
        ]
        // The model starts empty, so the scenario's namespaces must be empty too.
        let empty: JSONValue = ["promise": "empty", "expects": ["count": 0]]
        await worker.readStep("list", "/api/v1/memories?namespace=\(scenario.tenant)", empty) {
            ["count": $0["count"] ?? .null]
        }
        // Record the scenario in short parts, so that the history shows when the cluster was available.
        var isRunning = true
        for _ in 0..<steps / 2 where isRunning {
            await worker.perform("requests", promise) { _ in
                let before = scenario.requestCount
                do throws(RulesScenario.End) {
                    try await scenario.run(steps: 2)
                    return .ok(["requests": .integer(Int64(scenario.requestCount - before))], version: nil, index: nil)
                } catch {
                    isRunning = false
                    guard case .disagreement(let text) = error else { return .unknown("no node responded") }
                    guard await scenario.wasCollected() == false else { return .unknown("the model may be outdated") }
                    return .ok(["disagreement": .string(text)], version: nil, index: nil)
                }
            }
        }
    }

    private static func reply(to request: ClientRequest, on connection: NodeConnection) async -> RulesScenario.Reply? {
        do {
            let response = try await connection.send(request, within: .seconds(2))
            return response.status < 500 ? (response.status, JSONValue(bytes: response.bodyBytes) ?? .null) : nil
        } catch {
            return nil
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        var judgement = KeptPromiseChecker.check(calls, promises: ["model"])
        judgement.addStatistic("requests", calls.compactMap { $0.output["requests"]?.integerValue }.reduce(0, +))
        return [judgement]
    }
}
