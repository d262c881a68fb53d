import Client
import HistoryCheckers
import JSON

/// Random requests of all kinds, each through the next node, held against the model of the rules.
///
/// Each client tells one `RulesStory` after the other. A story ends early when no node says what became of a request.
public struct RulesWorkload: Workload {
    public let name = "rules"
    public let summary = "random requests through all nodes agree with a model of who sees, who may and how long"
    /// The model has to know when an expired memory is collected.
    public let serveArguments = ["--gc-interval", "86400"]
    private static let steps = 100
    private static let attemptsMax = 12

    public init() {}
    public func problem(with database: any Database) -> String? { needsMneme(database) }

    /// A dry run is answered only by a node that has reached the level of the rules.
    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let request = ClientRequest.post("/api/v1/archive", ["ids": [], "dry_run": true])
        for place in 0..<bed.database.founderCount {
            let answer = await MnemeDatabase.send(request, on: NodeConnection(bed.database.endpoint(of: place)))
            guard case .ok = answer else { throw HarnessError("the rules are not in force: \(answer)") }
        }
    }

    public func step(_ worker: inout Worker) async { await Self.tell(&worker, endsWithRun: true) }
    public func finish(_ worker: inout Worker) async { await Self.tell(&worker, endsWithRun: false) }

    private static func tell(_ worker: inout Worker, endsWithRun: Bool) async {
        let (bed, number) = (worker.bed, worker.bed.uniqueNumber())
        let connections = (0..<bed.database.founderCount).map { worker.connection(to: $0) }
        var turn = number
        var story = RulesStory(number: number, seed: bed.seed, nowSeconds: UnixSeconds.now) { request in
            // Every write has an idempotency key, so it may be sent until one node answers.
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
        // The model begins with nothing, and so must the story's namespaces.
        let empty: JSONValue = ["promise": "empty", "expects": ["count": 0]]
        await worker.look("list", "/api/v1/memories?namespace=\(story.tenant)", empty) {
            ["count": $0["count"] ?? .null]
        }
        // A story is noted in parts, so that the history shows when the cluster answered.
        var goesOn = true
        for _ in 0..<steps / 2 where goesOn {
            await worker.perform("requests", promise) { _ in
                let before = story.requestCount
                do throws(RulesStory.End) {
                    try await story.run(steps: 2)
                    return .ok(["requests": .integer(Int64(story.requestCount - before))], version: nil, index: nil)
                } catch {
                    goesOn = false
                    guard case .disagreement(let text) = error else { return .unknown("no node answered") }
                    return .ok(["disagreement": .string(text)], version: nil, index: nil)
                }
            }
        }
    }

    private static func reply(to request: ClientRequest, on connection: NodeConnection) async -> RulesStory.Reply? {
        do {
            let response = try await connection.send(request, within: .seconds(2))
            return response.status < 500 ? (response.status, JSONValue(bytes: response.bodyBytes) ?? .null) : nil
        } catch {
            return nil
        }
    }

    public func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement] {
        var judgement = KeptPromiseJudge.judge(calls, promises: ["model"])
        judgement.fact("requests", calls.compactMap { $0.output["requests"]?.integerValue }.reduce(0, +))
        return [judgement]
    }
}
