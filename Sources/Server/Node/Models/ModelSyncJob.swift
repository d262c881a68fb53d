import Dispatch
import Logging
import MnemeStore
import Operations
import Raft
import Service

/// Keeps a running node on the cluster's embedding model, and reports to the cluster which models the node has.
///
/// It runs on every node. A node without any model reports nothing, so it adds no entry to the log.
struct ModelSyncJob: Sendable {
    private static let pause = Duration.milliseconds(200)
    /// How often to check what causes no signal: a model that failed to load, an endpoint, or a shared file system.
    private static let checkInterval = Duration.milliseconds(500)
    /// The pause between two batches of stored vectors, which lets the apply queue run.
    private static let loadPause = Duration.milliseconds(1)

    let nodeID: UInt64
    let service: ReplicatedMemoryService
    let store: MemoryStore
    let models: NodeModels
    let clock: any Clock
    let logger: Logger
    /// Loading blocks on the disk and on the apply queue, so it must not run on the cooperative thread pool.
    private let queue = DispatchQueue(label: "mneme-models")

    /// Runs until the task is cancelled.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            if !models.isOff { group.addTask { await self.follow() } }
            group.addTask { await self.reportModels() }
        }
    }

    private func follow() async {
        var kept: [EmbeddingService]?
        var activeTag = models.activeModel(in: store)?.model.tag
        let listener = service.context.activity.makeListener()
        var isSettled = false
        repeat {
            let wasReady = areModelsReady
            var hasChanged = false
            do {
                let wanted = try await blocking { models.load(for: store.modelState()) }
                if kept?.elementsEqual(wanted, by: ===) != true {
                    try await blocking { try store.keepVectors(of: wanted.map(\.model)) }
                    try await models.release(allBut: wanted)
                    kept = wanted
                    hasChanged = true
                }
                while try await blocking({ try store.loadVectors() }) { try await Task.sleep(for: Self.loadPause) }
                isSettled = areModelsReady
            } catch {
                isSettled = false
                if !Task.isCancelled { logger.warning("cannot switch the embedding model yet: \(error)") }
            }
            let before = exchange(&activeTag, with: models.activeModel(in: store)?.model.tag)
            if activeTag != before { logger.notice("recall now uses \(activeTag ?? "keyword search only")") }
            if hasChanged || wasReady != areModelsReady { service.context.activity.signal() }
        } while await listener.wait(atLeast: Self.pause, atMost: isSettled ? nil : Self.checkInterval)
    }

    private var areModelsReady: Bool {
        models.wantedTags(store.modelState()).allSatisfy { models.ready($0, in: store) != nil }
    }

    private func reportModels() async {
        let listener = service.context.activity.makeListener()
        var limit: Duration?
        while await listener.wait(atLeast: Self.pause, atMost: limit) {
            let awaitsEndpoint = models.external.contains { !$0.health.hasAnswered }
            limit = service.node.isSoleMember && areModelsReady && !awaitsEndpoint ? nil : Self.checkInterval
            let account = models.report(in: store)
            guard account != store.modelState().nodes[nodeID] ?? ModelState.Node() else { continue }
            limit = .zero
            let command = Command.model(.step(.report(node: nodeID, account)))
            do throws(ServiceError) {
                _ = try await service.submit(
                    CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: command),
                    timeoutMilliseconds: 5_000)
            } catch {
                logger.debug("cannot report this node's models to the cluster yet: \(error)")
            }
        }
    }

    private func blocking<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            queue.async { continuation.resume(with: Result { try body() }) }
        }
    }
}
