import Embedding
import Logging
import MnemeStore
import Operations
import Retry
import Service
import Synchronization

/// The models that a node can load while it runs.
struct ModelFiles: Sendable {
    /// Returns the tags (identifiers stored with the vectors) of the models whose files are currently installed.
    var tags: @Sendable () -> [String] = { [] }
    var open: @Sendable (_ tag: String) throws -> any TextEmbedding = { throw ModelProblem("\($0) is not installed") }
    /// Default models of earlier releases. If the store has vectors of one of these and none of the node's own model,
    /// the node uses that earlier model instead.
    var previousDefaultTags: [String] = []
    /// Returns the tag of the default model once its files are installed, if the node's settings leave the choice open.
    var defaultTag: @Sendable () -> String? = { nil }
    /// Whether embeddings are turned off on this node.
    var isOff = false
    /// The variables that permit the endpoints of external models and give their key.
    var environment: [String: String] = [:]
    /// The folders to watch for new embedding models and rerankers.
    var folders: [String] = []
}

/// The embedding models that a node has loaded: the active one and, during a model change, the next one.
///
/// The cluster's choice overrides the node's own. A node that cannot load the cluster's model keeps serving with
/// keyword search only, because the choice may have been made while it was down.
final class NodeModels: Sendable {
    /// Loading reads and hashes the whole file, so a model that failed to load is retried only after this delay.
    private static let retryPause = Duration.seconds(10)
    /// How long queries wait for a newly installed model to load before they fall back to keyword search.
    private static let loadingTimeMax = Duration.seconds(5)

    private struct State {
        /// The tag of the model that the node's own settings select.
        var ownTag: String?
        /// That model, until it is released. It is never released if `files` could not open it again.
        var own: (any TextEmbedding)?
        var loaded: [EmbeddingService] = []
        /// Until when queries wait for the model that was installed while the node ran.
        var loadingDeadline: ContinuousClock.Instant?
        /// For each model that failed to load: the time of the last attempt and its error.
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
    var folders: [String] { files.folders }
    /// Nil if embeddings are off.
    var environment: [String: String]? { isOff ? nil : files.environment }
    var external: [ExternalEmbedder] { state.withLock { $0.loaded.compactMap(\.external) } }

    /// Loads the required models while the store is being opened.
    /// - Parameter stored: The tags of the models for which the store has vectors.
    func begin(_ status: ModelState, stored: [String]) -> [VectorModel] {
        let previous = files.previousDefaultTags.first { stored.contains($0) && files.tags().contains($0) }
        state.withLock { state in
            guard let previous, !stored.contains(state.ownTag ?? "") else { return }
            state.ownTag = previous
            state.own = nil
        }
        if let current = status.current, let own = state.withLock({ $0.ownTag }), own != current {
            logger.notice("the cluster uses the embedding model \(current), which overrides this node's \(own)")
        }
        return load(for: status).map(\.model)
    }

    /// Loads any required models that are not loaded yet. This can take seconds, and must not be called concurrently.
    /// - Returns: The required models that are now loaded.
    func load(for status: ModelState) -> [EmbeddingService] {
        adoptDefaultModel()
        return wantedTags(status).compactMap { tag in
            let definition = status.external(tag)
            if let loaded = service(tag), loaded.external?.model == definition { return loaded }
            let external = definition.map { ExternalEmbedder($0, environment: files.environment, logger: logger) }
            var options = EmbeddingService.Options()
            options.dividesLoneTexts = ResourceLimits.coreCount > 1
            let service =
                external.map { EmbeddingService($0) } ?? open(tag).map { EmbeddingService($0, options: options) }
            guard let service else { return nil }
            state.withLock { $0.loaded.append(service) }
            return service
        }
    }

    /// Selects the default model if the node started without a model and has its files now.
    private func adoptDefaultModel() {
        guard state.withLock({ $0.ownTag == nil }), let tag = files.defaultTag() else { return }
        state.withLock {
            $0.ownTag = tag
            $0.loadingDeadline = .now + Self.loadingTimeMax
        }
    }

    /// Waits for a newly installed model to load, so that the first recall after `mneme model fetch` already uses it.
    func waitForNewModel(in store: MemoryStore, waking jobs: Activity) async {
        adoptDefaultModel()
        guard let deadline = state.withLock({ $0.loadingDeadline }) else { return }
        while ContinuousClock.now < deadline, activeModel(in: store) == nil {
            jobs.signal()
            guard await Task.pause(for: .milliseconds(10)) else { return }
        }
    }

    /// Names the command that gives the node its embedding model. Nil if it has one, or if embeddings are off.
    func hint(for status: ModelState, isPersonal: Bool) -> String? {
        guard !isOff else { return nil }
        var command = "mneme model fetch"
        if let tag = activeTag(status) {
            guard state.withLock({ $0.failures[tag] != nil }), let model = KnownModel.tagged(tag) else { return nil }
            if model != .defaultEmbedder { command += " " + model.name }
        }
        return "recall matches words only, because the node has no embedding model; to recall by meaning, run "
            + "`\(command)`" + (isPersonal ? "" : " on its machine, as its user")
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
            // Missing files are checked again without delay, so that a finished download is noticed promptly.
            state.withLock { $0.failures[tag] = (isThere ? .now : .now - Self.retryPause, "\(error)") }
            if failure?.text != "\(error)" {
                logger.warning("this node cannot use the embedding model \(tag): \(error)")
            }
            return nil
        }
    }

    /// Releases all models except `kept`, and stops their threads.
    func release(allBut kept: [EmbeddingService]) async throws {
        let tags = kept.map(\.model.tag)
        let ownTag = state.withLock { $0.own?.model.tag }
        let dropsOwn = ownTag.map { !tags.contains($0) && files.tags().contains($0) } ?? false
        let released = state.withLock { state in
            if dropsOwn { state.own = nil }
            return exchange(&state.loaded, with: kept).filter { service in !kept.contains { $0 === service } }
        }
        for service in released { try await service.stop() }
    }

    /// The tags of the models that this node should have loaded, with the active model first.
    func wantedTags(_ status: ModelState) -> [String] {
        guard !isOff else { return [] }
        let first = activeTag(status)
        return [first, status.next == first ? nil : status.next].compactMap { $0 }
    }

    private func activeTag(_ status: ModelState) -> String? { status.current ?? state.withLock { $0.ownTag } }

    private func service(_ tag: String) -> EmbeddingService? {
        state.withLock { $0.loaded.last { $0.model.tag == tag } }
    }

    /// Returns the model with this tag if it is loaded and its vectors are in memory.
    func ready(_ tag: String, in store: MemoryStore) -> EmbeddingService? {
        store.hasVectors(of: tag) ? service(tag) : nil
    }

    /// Returns the model that currently embeds queries, or nil if recall uses keyword search only.
    func activeModel(in store: MemoryStore) -> EmbeddingService? {
        activeTag(store.modelState()).flatMap { ready($0, in: store) }
    }

    /// The installed and loaded models that this node reports to the cluster. Models that failed to load are excluded.
    func report(in store: MemoryStore) -> ModelState.Node {
        let wanted = wantedTags(store.modelState())
        let (own, failed) = state.withLock { ($0.own?.model.tag, Set($0.failures.keys)) }
        let present = Set(files.tags() + [own].compactMap { $0 }).subtracting(failed.intersection(wanted))
        let loaded = wanted.filter { ready($0, in: store).map { $0.external?.health.hasAnswered ?? true } ?? false }
        let reached = external.filter(\.health.hasAnswered).map(\.model.tag)
        return ModelState.Node(files: present.union(reached).sorted(), loaded: loaded)
    }
}
