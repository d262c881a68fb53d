import Client
import HistoryCheckers
import JSON

/// Competes for a few leases, and writes under them. Some holders pause past their TTL and then carry on regardless.
///
/// Each guarded write stores a memory that is never changed, so its event in the change stream shows where in the
/// log it took effect, even if its response was lost.
public struct LeaseWorkload: Workload {
    public let name = "leases"
    public let summary = "holders of leases pause past their TTL; no guarded write may take effect after a later grant"

    private static let leases = ["north", "south", "east", "west"]
    private static let ttlSeconds = 1

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        bed.record("start", try await MnemeDatabase.awaitChangeStream(bed))
    }

    public func step(_ worker: inout Worker) async {
        let (lease, agent) = (worker.rng.pick(Self.leases), "holder-\(worker.bed.uniqueNumber())")
        guard let token = await Self.acquire(lease, as: agent, &worker) else { return }
        let holder = Holder(lease: lease, agent: agent, token: token)
        await holder.write(&worker)
        let ttl = Duration.seconds(Self.ttlSeconds)
        switch Int.random(in: 0..<8, using: &worker.rng) {
        case 0, 1:
            // The lease outlives its first TTL only because it is renewed.
            await pause(ttl * 0.6)
            await holder.send("renew", &worker)
            await pause(ttl * 0.6)
        case 2, 3:
            await pause(ttl * Double.random(in: 1...2, using: &worker.rng))
            if worker.rng.chance(1, of: 2) { await holder.send("renew", &worker) }
        default: break
        }
        worker.move()
        await holder.write(&worker)
        await holder.send("release", &worker)
        guard worker.rng.chance(1, of: 3) else { return }
        // These arrive when the next holder may have the lease, and must not affect it.
        await pause(worker.rng.exponentialDelay(meanMilliseconds: 100))
        await holder.write(&worker)
        await holder.send("release", &worker)
    }

    private static func acquire(_ lease: String, as agent: String, _ worker: inout Worker) async -> Int? {
        let body: JSONValue = ["ttl_secs": .count(ttlSeconds), "wait_secs": worker.rng.chance(1, of: 2) ? 2 : 0]
        let request = ClientRequest.post("/api/v2/leases/\(lease)", body).by(agent)
        let (sender, nodeIndex) = (worker, worker.nextNode())
        let result = await worker.perform("acquire", key: lease, body, at: nodeIndex) { _ in
            await sender.sendUntilKnown(request, from: nodeIndex)
        }
        guard case .ok(let grant, _, _) = result else { return nil }
        return grant["token"]?.integerValue
    }

    /// Stores a last memory, and reads the change stream up to it.
    public func finish(_ worker: inout Worker) async {
        let last = JSONValue.string("last \(worker.number)")
        let request = ClientRequest.post("/api/v1/memories", ["title": last, "content": "end", "namespace": "guarded"])
        guard await worker.writeStep("close", request) != nil else { return }
        let start = worker.bed.recorded("start").first?.stringValue
        await worker.perform("final") { connection in
            let result = await WatchStream.read("guarded", after: start, from: connection.endpoint, for: .seconds(20)) {
                $0.last?["title"] == last
            }
            guard case .ok(let body, _, _) = result, let events = body["events"]?.arrayValue,
                events.last?["title"] == last
            else { return .failed("the change stream did not reach the last write") }
            let versions = events.map { ($0["title"]?.stringValue ?? "", $0["version"] ?? .null) }
            return .ok(.object(JSONObject(versions)), version: nil, index: nil)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] { [LeaseChecker.check(calls)] }
}

/// A client that was granted a lease, and acts as if it still had it.
private struct Holder {
    var lease: String
    var agent: String
    var token: Int

    func send(_ action: String, _ worker: inout Worker) async {
        let body: JSONValue = ["token": .count(token)]
        await perform(action, body, .post("/api/v2/leases/\(lease)/\(action)", body), &worker)
    }

    func write(_ worker: inout Worker) async {
        let title = JSONValue.string("write \(worker.bed.uniqueNumber())")
        let memory: JSONValue = ["title": title, "content": "guarded by a lease", "namespace": "guarded"]
        var request: ClientRequest =
            worker.rng.chance(1, of: 3) ? .post("/api/v1/memories/bulk", [memory]) : .post("/api/v1/memories", memory)
        request.headers.append(.init("If-Lease", "\(lease)/\(token)"))
        await perform("write", ["token": .count(token), "title": title], request, &worker)
    }

    private func perform(_ function: String, _ input: JSONValue, _ request: ClientRequest, _ worker: inout Worker) async
    {
        await worker.perform(function, key: lease, input, summarize: { _ in .null }) {
            await MnemeDatabase.send(request.by(agent), on: $0)
        }
    }
}
