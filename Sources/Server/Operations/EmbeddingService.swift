import Embedding
import NIOPosix
import StateMachine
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
}

extension TextEmbedding {
    public func embed(_ texts: [String]) -> [[Float]] { texts.map { embed($0) } }
    public func embed(question: String) -> [Float] { embed(question) }
}

/// Runs an embedding model on a thread pool, with a bounded queue and a cache of recent vectors.
///
/// Writes never wait for this service. The leader embeds memories in the background, and a query that arrives before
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
        public init() {}
    }

    private static let defaultDimension = 384

    private let embedder: any TextEmbedding
    private let options: Options
    private let pool: NIOThreadPool
    private let cache: EmbeddingCache
    /// Queries have their own cache, because some models embed a query differently from a memory with the same text.
    private let questionCache: EmbeddingCache
    private let waitingQueries = Mutex(0)

    /// The batch size for embedding memories on demand. Small batches let other queries run in between.
    private static let onDemandBatchSize = 4

    public init(_ embedder: any TextEmbedding, options: Options = Options()) {
        self.embedder = embedder
        self.options = options
        cache = EmbeddingCache(capacity: options.cacheCountMax)
        questionCache = EmbeddingCache(capacity: options.cacheCountMax / 4)
        pool = NIOThreadPool(numberOfThreads: options.threads)
        pool.start()
    }

    public var model: VectorModel { embedder.model }

    /// Shuts down the embedding thread pool.
    public func stop() async throws { try await pool.shutdownGracefully() }

    /// Waits until at least `queries` queries are queued. For tests.
    func untilWaiting(queries: Int) async {
        while waitingQueries.withLock({ $0 < queries }) { await Task.yield() }
    }

    /// Returns the vector of a query, or nil if the queue is full or the service is stopping.
    /// - Parameter isQuestion: Pass false to embed the text as if it were a memory, as the duplicate check does.
    func query(_ text: String, isQuestion: Bool = true) async -> [Float]? {
        let mayWait = waitingQueries.withLock { count in
            guard count < options.waitingQueriesMax else { return false }
            count += 1
            return true
        }
        guard mayWait else { return nil }
        defer { waitingQueries.withLock { $0 -= 1 } }
        return await inPool {
            guard isQuestion else { return self.cache.vector(of: text) { self.embedder.embed($0) } }
            return self.questionCache.vector(of: text) { self.embedder.embed(question: $0) }
        }
    }

    /// Embeds the texts of memories that have no vector yet, so that a semantic query can find them. Texts are
    /// processed last to first. Those not started by the deadline are omitted from the result.
    func embedOnDemand(_ texts: [String], until deadline: ContinuousClock.Instant) async -> [String: [Float]] {
        // A started batch runs past the deadline, so larger and slower models get smaller batches.
        let batchSize = model.dimension > Self.defaultDimension ? 1 : Self.onDemandBatchSize
        return await withTaskGroup(of: [(String, [Float])].self) { group in
            var rest = texts[...]
            var found = [String: [Float]]()
            func startBatch() {
                let batch = Array(rest.suffix(batchSize))
                guard !batch.isEmpty else { return }
                rest = rest.dropLast(batch.count)
                group.addTask {
                    Array(zip(batch, await self.inPool(until: deadline) { self.compute(batch) } ?? []))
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

    /// Pairs the digest of a text with its encoded vector, as stored in a command.
    public static func entry(_ text: String, _ vector: [Float]) -> TextVectors.Entry {
        TextVectors.Entry(text: TextDigest(text), vector: VectorBytes.bytes(vector))
    }

    /// Embeds texts on the calling thread, so that background work does not occupy the pool that serves queries.
    public func compute(_ texts: [String]) -> [[Float]] { cache.vectors(of: texts) { embedder.embed($0) } }

    /// Runs `body` on the pool. Returns nil if it could not start before the deadline or the service is stopping.
    private func inPool<Result: Sendable>(
        until deadline: ContinuousClock.Instant? = nil, _ body: @escaping @Sendable () -> Result
    ) async -> Result? {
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
