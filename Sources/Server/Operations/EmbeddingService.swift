import Embedding
import Glibc
import MnemeStore
import NIOPosix
import Synchronization

/// An embedding model. Calls take milliseconds and may be made from several threads concurrently.
public protocol TextEmbedding: Sendable {
    var model: VectorModel { get }
    /// Returns a unit-length vector of `model.dimension` floats.
    func embed(_ text: String) -> [Float]
    /// Embeds a batch of texts. The result equals that of embedding each text separately, in order.
    func embed(_ texts: [String]) -> [[Float]]
    /// Embeds a search query. Some models embed queries differently from stored texts.
    func embed(question: String) -> [Float]
    /// Embeds a text or a search query, and may give a part of the work to a second thread.
    func embed(_ text: String, isQuestion: Bool, helper: HelperThread) -> [Float]
}

extension TextEmbedding {
    public func embed(_ texts: [String]) -> [[Float]] { texts.map { embed($0) } }
    public func embed(question: String) -> [Float] { embed(question) }
    public func embed(_ text: String, isQuestion: Bool, helper: HelperThread) -> [Float] {
        isQuestion ? embed(question: text) : embed(text)
    }
}

/// Runs an embedding model, on a thread pool or behind an endpoint, with a bounded queue and a cache of recent vectors.
///
/// No write depends on this service. The leader embeds memories in the background, and a query that arrives before
/// then computes the missing vectors itself.
public final class EmbeddingService: Sendable {
    /// The concurrency and cache limits of the service.
    public struct Options: Sendable {
        /// The number of embeddings computed concurrently.
        public var threads = 2
        /// The maximum number of queued queries. Further queries fall back to keyword search.
        public var waitingQueriesMax = 256
        /// The maximum number of cached vectors.
        public var cacheCountMax = 4_096
        /// Whether a text that has the threads to itself is divided between two. That needs two cores.
        public var dividesLoneTexts = false
        public init() {}
    }

    private enum Model {
        case local(any TextEmbedding, NIOThreadPool)
        case external(ExternalEmbedder, monitor: Task<Void, Never>)
    }

    private static let defaultDimension = 384
    /// The batch size for embedding memories on demand. Small batches let other queries run in between.
    private static let onDemandBatchSize = 4

    public let model: VectorModel
    /// Whether the tag of the model calls it multilingual.
    let isMultilingual: Bool
    private let backend: Model
    /// Nil unless the model is external and centred.
    private let centring: ExternalCentring?
    private let options: Options
    private let cache: EmbeddingCache
    /// Queries have their own cache, because some models embed a query differently from a memory with the same text.
    private let questionCache: EmbeddingCache
    private let waitingQueries = Mutex(0)
    /// The calls of the local model that are queued or running, including those for the backlog.
    private let callCount = Atomic(0)
    private let embeddedCount = Atomic(0)

    public convenience init(_ embedder: any TextEmbedding, options: Options = Options()) {
        let pool = NIOThreadPool(numberOfThreads: options.threads)
        pool.start()
        self.init(embedder.model, .local(embedder, pool), options)
    }

    /// Starts to check the model's endpoint in the background.
    public convenience init(_ embedder: ExternalEmbedder) {
        let centring = embedder.model.isCentred ? ExternalCentring(embedder) : nil
        let monitor = Task {
            async let measurement: Void? = centring?.measure()
            await embedder.monitor()
            await measurement
        }
        self.init(embedder.model.vectorModel, .external(embedder, monitor: monitor), Options(), centring: centring)
    }

    private init(_ model: VectorModel, _ backend: Model, _ options: Options, centring: ExternalCentring? = nil) {
        self.model = model
        self.centring = centring
        isMultilingual = model.tag.contains("multilingual")
        self.backend = backend
        self.options = options
        cache = EmbeddingCache(capacity: options.cacheCountMax)
        questionCache = EmbeddingCache(capacity: options.cacheCountMax / 4)
    }

    /// Nil if the model runs in this process.
    public var external: ExternalEmbedder? { if case .external(let embedder, _) = backend { embedder } else { nil } }

    /// The number of texts that the local model has embedded.
    var embeddedTextCount: Int { embeddedCount.load(ordering: .relaxed) }

    /// Why `query` returns nil, in words for any caller. Only those who may monitor the node see an endpoint's errors.
    var unavailability: String {
        guard let external else { return "too many queries are waiting for the embedder" }
        return external.servesQueries
            ? "the embedding endpoint refused this text or is overloaded"
            : "the embedding endpoint is failing or too slow, and `mneme doctor` shows why"
    }

    /// Shuts down the embedding threads, or closes the connections to the endpoint.
    public func stop() async throws {
        switch backend {
        case .local(_, let pool): try await pool.shutdownGracefully()
        case .external(let embedder, let monitor):
            monitor.cancel()
            await embedder.close()
        }
    }

    /// Waits until at least `queries` queries are queued. For tests.
    func untilWaiting(queries: Int) async {
        while waitingQueries.withLock({ $0 < queries }) { await Task.yield() }
    }

    /// Returns the vector of a query, or nil if the queue is full, the endpoint fails or the service is stopping.
    /// - Parameter isQuestion: Pass false to embed the text as if it were a memory, as the duplicate check does.
    func query(_ text: String, isQuestion: Bool = true) async -> [Float]? {
        let mayWait = waitingQueries.withLock { count in
            guard count < options.waitingQueriesMax else { return false }
            count += 1
            return true
        }
        guard mayWait else { return nil }
        defer { waitingQueries.withLock { $0 -= 1 } }
        let cache = isQuestion ? questionCache : cache
        switch backend {
        case .local(let embedder, let pool):
            if let known = cache[text] { return known }
            return await run(on: pool) {
                cache.vector(of: text) { self.embed($0, isQuestion: isQuestion, by: embedder, pool) }
            }
        case .external(let embedder, _):
            guard embedder.servesQueries else {
                // If the endpoint changed its model, the last queries before that was noticed got wrong vectors.
                questionCache.removeAll()
                return nil
            }
            if let known = cache[text] { return known }
            let deadline = ContinuousClock.now + ExternalEmbedder.Options().queryTime
            let found = await embedder.query(text, isQuestion: isQuestion)
            let vector = await centred([found], until: deadline)?[0]
            if let vector { cache.insert(vector, of: text) }
            return vector
        }
    }

    /// Embeds the texts of memories that have no vector yet, so that a semantic query can find them. Texts are
    /// processed last to first. Those not started by the deadline are omitted from the result.
    func embedOnDemand(_ texts: [String], until deadline: ContinuousClock.Instant) async -> [String: [Float]] {
        // A started batch runs past the deadline, so larger and slower models get smaller batches.
        let batchSize = external?.batchSize ?? (model.dimension > Self.defaultDimension ? 1 : Self.onDemandBatchSize)
        return await withTaskGroup(of: [(String, [Float])].self) { group in
            var rest = texts[...]
            var found = [String: [Float]]()
            func startBatch() {
                let batch = Array(rest.suffix(batchSize))
                guard !batch.isEmpty else { return }
                rest = rest.dropLast(batch.count)
                group.addTask {
                    zip(batch, await self.vectors(of: batch, until: deadline) ?? []).compactMap { text, vector in
                        vector.map { (text, $0) }
                    }
                }
            }
            for _ in 0..<options.threads { startBatch() }
            while let done = await group.next() {
                found.merge(done) { $1 }
                startBatch()
            }
            return found
        }
    }

    /// Embeds stored texts for the backlog.
    /// - Parameter threads: Where a local model computes, so that it does not occupy the pool that serves queries.
    /// - Returns: Nil if the endpoint fails. Otherwise a vector for each text, or nil for a text that it refuses.
    public func compute(_ texts: [String], on threads: NIOThreadPool) async -> [[Float]?]? {
        guard case .local(let embedder, _) = backend else { return await vectors(of: texts, until: nil) }
        return await run(on: threads) {
            // On Linux this lowers only this thread's priority. If the call fails, writes just get less CPU time.
            _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10)
            return self.cache.vectors(of: texts) { self.embed($0, by: embedder) }.map(Optional.some)
        }
    }

    private func vectors(of texts: [String], until deadline: ContinuousClock.Instant?) async -> [[Float]?]? {
        switch backend {
        case .local(let embedder, let pool):
            return await run(on: pool, until: deadline) {
                self.cache.vectors(of: texts) { missing in
                    guard missing.count == 1 else { return self.embed(missing, by: embedder) }
                    return [self.embed(missing[0], isQuestion: false, by: embedder, pool)]
                }.map(Optional.some)
            }
        case .external(let embedder, _):
            var vectors = texts.map { cache[$0] }
            let missing = texts.indices.filter { vectors[$0] == nil }
            guard let plain = await embedder.documents(missing.map { texts[$0] }, until: deadline),
                let found = await centred(plain, until: deadline)
            else { return nil }
            for (index, vector) in zip(missing, found) {
                vectors[index] = vector
                if let vector { cache.insert(vector, of: texts[index]) }
            }
            return vectors
        }
    }

    /// Returns an endpoint's vectors as the model's definition requires, or nil if its mean is still unknown.
    private func centred(_ vectors: [[Float]?], until deadline: ContinuousClock.Instant?) async -> [[Float]?]? {
        guard let centring else { return vectors }
        guard let direction = await centring.direction(until: deadline) else { return nil }
        return vectors.map { $0.map(direction.removed) }
    }

    private func embed(_ texts: [String], by embedder: any TextEmbedding) -> [[Float]] {
        embeddedCount.add(texts.count, ordering: .relaxed)
        return embedder.embed(texts)
    }

    /// Embeds one text on a thread of the pool, together with another one if nothing else is being embedded.
    private func embed(
        _ text: String, isQuestion: Bool, by embedder: any TextEmbedding, _ pool: NIOThreadPool
    ) -> [Float] {
        embeddedCount.add(1, ordering: .relaxed)
        guard options.dividesLoneTexts, callCount.load(ordering: .relaxed) == 1 else {
            return isQuestion ? embedder.embed(question: text) : embedder.embed(text)
        }
        return embedder.embed(text, isQuestion: isQuestion) { job in
            pool.submit { if case .active = $0 { job() } }
        }
    }

    /// Runs `body` on the pool. Returns nil if it could not start before the deadline or the pool is stopping.
    private func run<Result: Sendable>(
        on pool: NIOThreadPool, until deadline: ContinuousClock.Instant? = nil, _ body: @escaping @Sendable () -> Result
    ) async -> Result? {
        callCount.add(1, ordering: .relaxed)
        defer { callCount.subtract(1, ordering: .relaxed) }
        do {
            return try await pool.runIfActive {
                if let deadline, ContinuousClock.now >= deadline { return nil }
                return body()
            }
        } catch {
            return nil
        }
    }
}
