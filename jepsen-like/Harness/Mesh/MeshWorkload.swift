import Client
import HistoryCheckers
import JSON

/// Federates the cluster with a single Mneme node and two v0.6.3 nodes, and checks that all four stores converge.
///
/// Half of the clients use the cluster's registers, which must stay linearizable whatever the other stores do. The rest
/// change memories, links, approval requests, namespace standards and entity names through all four stores. The stores
/// get a limited time to converge before they are checked.
public struct MeshWorkload: Workload {
    public let name = "mesh"
    public let summary = "a cluster, a single node and two v0.6.3 nodes replicate every kind of change to each other"
    public let isInMesh = true
    /// Far longer than two catch-up intervals plus a sender's maximum backoff of ten seconds.
    private static let settleLimit = Duration.seconds(90)
    private static let lookPause = Duration.seconds(3)
    private let registers = RegisterWorkload()

    public init() {}
    public func problem(with database: any Database) -> String? {
        needsMneme(database)
            ?? ((database as? MnemeDatabase)?.options.namespaces == nil ? nil : "the stores listen on loopback only")
    }

    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await bed.mesh?.start(beside: bed.database) }

    public func step(_ worker: inout Worker) async {
        guard let mesh = worker.bed.mesh, worker.number.isMultiple(of: 2) else { return await registers.step(&worker) }
        var scenario = MeshStory(worker, mesh)
        await scenario.play()
        worker = scenario.worker
    }

    public func finish(_ worker: inout Worker) async {
        await registers.finish(&worker)
        guard worker.number == 0, let mesh = worker.bed.mesh else { return }
        let found = await Self.settled(mesh, worker.bed)
        for (name, facts) in found.sorted(by: { $0.key < $1.key }) {
            let object = JSONObject(facts.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value)) })
            await worker.perform(MeshJudge.lookFunction, .string(name), named: name) {
                .ok(.object(object), version: nil, index: nil)
            }
        }
    }

    /// Reads all stores until the check passes twice in a row, because a late row can undo a state that was correct.
    private static func settled(_ mesh: StoreMesh, _ bed: TestBed) async -> [String: [String: String]] {
        let deadline = ContinuousClock.now + settleLimit
        let calls: [Call]
        do throws(HistoryError) { calls = try Call.pair(bed.recorder.events) } catch {
            // The final check reports a history that cannot be paired.
            return await look(mesh, bed)
        }
        var passes = 0
        while true {
            let found = await look(mesh, bed)
            passes = MeshJudge.judge(calls, finally: found).result == .valid ? passes + 1 : 0
            guard passes < 2, ContinuousClock.now < deadline, await pause(lookPause) else { return found }
        }
    }

    private static func look(_ mesh: StoreMesh, _ bed: TestBed) async -> [String: [String: String]] {
        func known(_ kind: String) -> [String] { bed.remembered(kind).compactMap(\.stringValue) }
        var found: [String: [String: String]] = [:]
        for (storeIndex, name) in StoreMesh.names.enumerated() {
            if StoreMesh.formerPlaces.contains(storeIndex) {
                found[name] = await StoreFacts.ofFormer(storeIndex, mesh)
            } else {
                found[name] = await StoreFacts.ofMneme(mesh.endpoint(of: storeIndex, bed.database), known: known)
            }
        }
        return found
    }

    public func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement] {
        let own = [MeshJudge.changeFunction, MeshJudge.lookFunction]
        return registers.judge(calls.filter { !own.contains($0.function) }, limits: limits) + [MeshJudge.judge(calls)]
    }
}
