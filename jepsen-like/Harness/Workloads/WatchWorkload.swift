import Client
import HistoryCheckers
import JSON

/// Follows the change stream through one node after another, while other clients write.
///
/// The first two clients watch for the whole run. The next two often start afresh, either from a list or from now. Each
/// write has an agent name of its own, which identifies its events.
public struct WatchWorkload: Workload {
    public let name = "watch"
    public let summary = "watchers that change nodes must see each change once and in order, also after a list"

    private static let permanentPatterns = ["**", "team/**"]
    private static let watcherCount = 4
    /// `teams` is not part of `team/**`.
    private static let namespaces = ["team", "team/red", "teams"]
    private static let listLimit = 1_000
    /// The title of the last write of a run, which every watcher must receive.
    private static let lastTitle = "last"

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        let position = try await MnemeDatabase.awaitChangeStream(bed)
        for (number, pattern) in Self.permanentPatterns.enumerated() {
            let name = number == 0 ? WatchChecker.completeWatcher : "subtree"
            bed.record("watcher \(number)", Self.watcher(name, pattern).adding("after", position))
        }
    }

    public func step(_ worker: inout Worker) async {
        guard worker.number < Self.watcherCount else { return await Self.write(&worker) }
        let isPermanent = worker.number < Self.permanentPatterns.count
        if !isPermanent, Self.watcher(of: worker) == nil || worker.rng.chance(1, of: 3) { await Self.restart(&worker) }
        // A few connections last long enough to be open during an election or the installation of a snapshot.
        let time = worker.rng.exponentialDelay(meanMilliseconds: worker.rng.chance(1, of: 8) ? 1_000 : 150)
        let countMax = worker.rng.chance(1, of: 3) ? Int.random(in: 0..<8, using: &worker.rng) : .max
        worker.move()
        await Self.follow(&worker, for: time) { $0.count >= countMax }
    }

    public func finish(_ worker: inout Worker) async {
        if worker.number == 0 {
            let (agent, title) = ("closer", Self.lastTitle)
            let request = ClientRequest.post("/api/v1/memories", Self.memory(title, in: "team")).by(agent)
            await worker.writeStep("write", request, Self.input(agent, "stored", [title], in: "team"))
        }
        if worker.number >= Self.watcherCount || Self.watcher(of: worker) == nil { return await Self.list(&worker) }
        let deadline = ContinuousClock.now + .seconds(20)
        var hasLast = false
        while !hasLast, ContinuousClock.now < deadline, await pause(.milliseconds(100)) {
            await Self.follow(&worker, "final", for: .seconds(5)) { events in
                hasLast = events.last?["title"]?.stringValue == Self.lastTitle
                return hasLast
            }
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [WatchChecker.check(calls)] }

    // MARK: Watchers

    private static func watcher(_ name: String, _ pattern: String) -> JSONValue {
        ["watcher": .string(name), "namespace": .string(pattern)]
    }

    /// Returns the client's current watcher, with the position that it has reached as `after`.
    private static func watcher(of worker: Worker) -> JSONValue? {
        worker.bed.recorded("watcher \(worker.number)").last
    }

    private static func follow(
        _ worker: inout Worker, _ function: String = "follow", for time: Duration, until isEnough: ([JSONValue]) -> Bool
    ) async {
        guard let watcher = watcher(of: worker), let pattern = watcher["namespace"]?.stringValue else { return }
        let after = watcher["after"]?.stringValue
        let result = await worker.perform(function, watcher) {
            await WatchStream.read(pattern, after: after, from: $0.endpoint, for: time, until: isEnough)
        }
        guard case .ok(let body, _, _) = result else { return }
        worker.bed.record("watcher \(worker.number)", watcher.adding("after", body["position"]))
    }

    private static func restart(_ worker: inout Worker) async {
        if worker.rng.chance(2, of: 3) { return await list(&worker) }
        let pattern = worker.rng.pick(permanentPatterns + ["team"])
        worker.bed.record("watcher \(worker.number)", watcher("w\(worker.bed.uniqueNumber())", pattern))
    }

    /// Lists a namespace, and replaces the client's watcher with one that follows from there.
    private static func list(_ worker: inout Worker) async {
        let watcher = watcher("w\(worker.bed.uniqueNumber())", "team")
        let request = ClientRequest(method: "GET", target: "/api/v1/memories?namespace=team&limit=\(listLimit)")
        var position: String?
        await worker.perform("list", watcher) { connection in
            let result = await MnemeDatabase.exchange(request, on: connection)
            guard case .response(let response) = result else { return result.readFailure }
            guard response.status == 200, let rows = JSONValue(bytes: response.bodyBytes)?["memories"]?.arrayValue
            else { return MnemeDatabase.unexpected(response) }
            if rows.count < listLimit { position = response.header("X-Mneme-Position") }
            return .ok(.array(rows.compactMap { $0["title"] }), version: nil, index: MnemeDatabase.index(response))
        }
        if let position { worker.bed.record("watcher \(worker.number)", watcher.adding("after", .string(position))) }
    }

    // MARK: Writers

    private static func memory(_ title: String, in namespace: String) -> JSONValue {
        ["title": .string(title), "content": "to be told", "namespace": .string(namespace)]
    }

    private static func input(_ agent: String, _ kind: String, _ titles: [String], in namespace: String) -> JSONValue {
        ["agent": .string(agent), "kind": .string(kind), "titles": .strings(titles), "namespace": .string(namespace)]
    }

    private static func write(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let (agent, title) = ("writer-\(number)", "note \(number)")
        let known = worker.rng.chance(2, of: 3) ? worker.bed.recent("memories", among: 10, &worker.rng) : nil
        let namespace = known?["namespace"]?.stringValue ?? worker.rng.pick(namespaces)
        var (kind, titles) = ("stored", [title])
        var request = ClientRequest.post("/api/v1/memories", memory(title, in: namespace))
        if let id = known?["id"]?.stringValue {
            request = .with("PUT", "/api/v1/memories/\(id)", ["title": .string(title)])
            if worker.rng.chance(1, of: 3) {
                (request, kind, titles) = (ClientRequest(method: "DELETE", target: request.target), "deleted", [])
            }
            // No memory has this version, so the write reaches the log and is refused there.
            if worker.rng.chance(1, of: 6) { request.headers.append(.init("If-Match", "\"1\"")) }
        } else if worker.rng.chance(1, of: 5) {
            titles = (1...3).map { "\(title).\($0)" }
            request = .post("/api/v1/memories/bulk", .array(titles.map { memory($0, in: namespace) }))
        }
        let result = await worker.perform("write", input(agent, kind, titles, in: namespace), summarize: { _ in .null })
        {
            await MnemeDatabase.send(request.by(agent), on: $0)
        }
        guard known == nil, case .ok(let body, _, _) = result, let id = body["id"] else { return }
        worker.bed.record("memories", ["id": id, "namespace": .string(namespace)])
    }
}
