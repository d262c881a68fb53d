// The embedding models that a node has loaded: the one that answers, and during a change the next one too.
//
// The cluster's choice goes before the node's own. A node that cannot load the cluster's model answers by words and
// goes on serving, because the choice may have been made while it was down.

import Embedding
import Logging
import Operations
import StateMachine
import Synchronization

/// The models that a node can load while it runs.
struct ModelFiles: Sendable {
    /// Those whose files are there now.
    var tags: @Sendable () -> [String] = { [] }
    var open: @Sendable (_ tag: String) throws -> any TextEmbedding = { throw ModelProblem("\($0) is not here") }
    /// If the store has vectors of one of these and none of the node's own model, the node takes that one instead.
    var formerDefaultTags: [String] = []
    /// The node is to use no model at all.
    var isOff = false
}

final class NodeModels: Sendable {
    /// Loading reads and hashes the whole file, so one that is wrong is not tried again at once.
    private static let retryPause = Duration.seconds(10)

    private struct State {
        /// The model of the node's own settings.
        var ownTag: String?
        /// That model, until it is let go. One that `files` cannot open again stays.
        var own: (any TextEmbedding)?
        var loaded: [EmbeddingService] = []
        /// When each model that could not be loaded was last tried, and what stood against it.
        var failures: [String: (at: ContinuousClock.Instant, text: String)] = [:]
    }

    private let files: ModelFiles
    private let logger: Logger
    private let state: Mutex<State>

    init(own: (any TextEmbedding)?, files: ModelFiles, logger: Logger) {
        self.files = files
        self.logger = logger
        state = Mutex(State(ownTag: own?.model.tag, own: own))
    }

    var isOff: Bool { files.isOff }

    /// Loads what a store that is being opened needs.
    /// - Parameter stored: the models that it has vectors of.
    func begin(_ standing: ModelStanding, stored: [String]) -> [VectorModel] {
        let former = files.formerDefaultTags.first { stored.contains($0) && files.tags().contains($0) }
        state.withLock { state in
            guard let former, !stored.contains(state.ownTag ?? "") else { return }
            state.ownTag = former
            state.own = nil
        }
        if let current = standing.current, let own = state.withLock({ $0.ownTag }), own != current {
            logger.notice("the cluster uses the embedding model \(current), which goes before this node's \(own)")
        }
        return load(for: standing).map(\.model)
    }

    /// Loads the models that are wanted and not loaded yet. That takes up to seconds. One caller at a time.
    /// - Returns: the wanted ones that are loaded now.
    func load(for standing: ModelStanding) -> [EmbeddingService] {
        wantedTags(standing).compactMap { tag in
            if let loaded = service(tag) { return loaded }
            guard let embedder = open(tag) else { return nil }
            let service = EmbeddingService(embedder)
            state.withLock { $0.loaded.append(service) }
            return service
        }
    }

    private func open(_ tag: String) -> (any TextEmbedding)? {
        let (own, failure) = state.withLock { ($0.own, $0.failures[tag]) }
        if let own, own.model.tag == tag { return own }
        let isThere = files.tags().contains(tag)
        if isThere, let failure, ContinuousClock.now < failure.at + Self.retryPause { return nil }
        do {
            let embedder = try files.open(tag)
            state.withLock { $0.failures[tag] = nil }
            return embedder
        } catch {
            // Files that are absent are looked for again at once, so that the end of a fetch is seen.
            state.withLock { $0.failures[tag] = (isThere ? .now : .now - Self.retryPause, "\(error)") }
            if failure?.text != "\(error)" {
                logger.warning("this node cannot use the cluster's embedding model \(tag): \(error)")
            }
            return nil
        }
    }

    /// Lets go of all models but these, and ends their threads.
    func release(allBut kept: [EmbeddingService]) async throws {
        let tags = kept.map(\.model.tag)
        let ownTag = state.withLock { $0.own?.model.tag }
        let dropsOwn = ownTag.map { !tags.contains($0) && files.tags().contains($0) } ?? false
        let released = state.withLock { state in
            defer { state.loaded.removeAll { !tags.contains($0.model.tag) } }
            if dropsOwn { state.own = nil }
            return state.loaded.filter { !tags.contains($0.model.tag) }
        }
        for service in released { try await service.stop() }
    }

    /// The one that answers comes first.
    func wantedTags(_ standing: ModelStanding) -> [String] {
        guard !isOff else { return [] }
        let first = answeringTag(standing)
        return [first, standing.next == first ? nil : standing.next].compactMap { $0 }
    }

    private func answeringTag(_ standing: ModelStanding) -> String? { standing.current ?? state.withLock { $0.ownTag } }

    private func service(_ tag: String) -> EmbeddingService? {
        state.withLock { $0.loaded.first { $0.model.tag == tag } }
    }

    /// A model, if it is loaded and its vectors are in memory.
    func ready(_ tag: String, in store: MemoryStore) -> EmbeddingService? {
        store.hasVectors(of: tag) ? service(tag) : nil
    }

    /// The model that embeds questions now; nil: recall goes by words alone.
    func answering(in store: MemoryStore) -> EmbeddingService? {
        answeringTag(store.modelStanding()).flatMap { ready($0, in: store) }
    }

    /// What the node tells the cluster of itself. Files that turned out to be wrong do not count.
    func account(in store: MemoryStore) -> ModelStanding.Node {
        let wanted = wantedTags(store.modelStanding())
        let (own, failed) = state.withLock { ($0.own?.model.tag, Set($0.failures.keys)) }
        let present = Set(files.tags() + [own].compactMap { $0 }).subtracting(failed.intersection(wanted))
        return ModelStanding.Node(files: present.sorted(), loaded: wanted.filter { ready($0, in: store) != nil })
    }
}
