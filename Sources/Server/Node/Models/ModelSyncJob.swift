import Dispatch
import Logging
import Operations
import Raft
import Service
import StateMachine

/// Keeps a running node on the cluster's embedding model, and reports to the cluster which models the node has.
///
/// It runs on every node. A node without any model reports nothing, so it adds no entry to the log.
struct ModelSyncJob: Sendable {
    private static let pause = Duration.milliseconds(200)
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
        while !Task.isCancelled {
            do {
                let wanted = try await blocking { models.load(for: store.modelState()) }
                if kept?.elementsEqual(wanted, by: ===) != true {
                    try await blocking { try store.keepVectors(of: wanted.map(\.model)) }
                    try await models.release(allBut: wanted)
                    kept = wanted
                }
                while try await blocking({ try store.loadVectors() }) { try await Task.sleep(for: Self.loadPause) }
            } catch {
                if !Task.isCancelled { logger.warning("cannot switch the embedding model yet: \(error)") }
            }
            let before = exchange(&activeTag, with: models.activeModel(in: store)?.model.tag)
            if activeTag != before { logger.notice("recall now uses \(activeTag ?? "keyword search only")") }
            do { try await Task.sleep(for: Self.pause) } catch { return }
        }
    }

    private func reportModels() async {
        while !Task.isCancelled {
            do { try await Task.sleep(for: Self.pause) } catch { return }
            guard service.featureLevel() >= FeatureLevel.embeddingModels else { continue }
            let account = models.report(in: store)
            guard account != store.modelState().nodes[nodeID] ?? ModelState.Node() else { continue }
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
