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
    private static let pollInterval = Duration.seconds(3)
    private let registers = RegisterWorkload()

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? {
        needsMneme(database)
            ?? ((database as? MnemeDatabase)?.options.namespaces == nil ? nil : "the stores listen on loopback only")
    }

    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await bed.mesh?.start(beside: bed.database) }

    public func step(_ worker: inout Worker) async {
        guard let mesh = worker.bed.mesh, worker.number.isMultiple(of: 2) else { return await registers.step(&worker) }
        var scenario = MeshScenario(worker, mesh)
        await scenario.run()
        worker = scenario.worker
    }

    public func finish(_ worker: inout Worker) async {
        await registers.finish(&worker)
        guard worker.number == 0, let mesh = worker.bed.mesh else { return }
        let found = await Self.readUntilConverged(mesh, worker.bed)
        for (name, facts) in found.sorted(by: { $0.key < $1.key }) {
            let object = JSONObject(facts.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value)) })
            await worker.perform(MeshChecker.lookFunction, .string(name), named: name) {
                .ok(.object(object), version: nil, index: nil)
            }
        }
    }

    /// Reads all stores until the check passes twice in a row, because a late row can undo a state that was correct.
    private static func readUntilConverged(_ mesh: StoreMesh, _ bed: TestBed) async -> [String: [String: String]] {
        let deadline = ContinuousClock.now + settleLimit
        let calls: [Call]
        do throws(HistoryError) { calls = try Call.pair(bed.recorder.events) } catch {
            // The final check reports a history that cannot be paired.
            return await readStores(mesh, bed)
        }
        var passes = 0
        while true {
            let found = await readStores(mesh, bed)
            passes = MeshChecker.check(calls, finalState: found).validity == .valid ? passes + 1 : 0
            guard passes < 2, ContinuousClock.now < deadline, await pause(pollInterval) else { return found }
        }
    }

    private static func readStores(_ mesh: StoreMesh, _ bed: TestBed) async -> [String: [String: String]] {
        func known(_ kind: String) -> [String] { bed.recorded(kind).compactMap(\.stringValue) }
        var found: [String: [String: String]] = [:]
        for (storeIndex, name) in StoreMesh.names.enumerated() {
            if StoreMesh.legacyIndices.contains(storeIndex) {
                found[name] = await StoreContents.readLegacy(storeIndex, mesh)
            } else {
                found[name] = await StoreContents.readMneme(mesh.endpoint(of: storeIndex, bed.database), known: known)
            }
        }
        return found
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        let own = [MeshChecker.changeFunction, MeshChecker.lookFunction]
        return registers.check(calls.filter { !own.contains($0.function) }, limits: limits) + [MeshChecker.check(calls)]
    }
}
