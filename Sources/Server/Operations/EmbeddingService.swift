// Turns texts into vectors for questions, on threads of its own.
//
// No write waits here. The leader's backlog brings the vectors of memories, and a question that comes earlier computes
// those that it lacks.

import Embedding
import NIOPosix
import StateMachine
import Synchronization

/// What computes vectors. Calls take milliseconds and may come from several threads at a time.
public protocol TextEmbedding: Sendable {
    var model: VectorModel { get }
    /// - Returns: `model.dimension` floats, of unit length together.
    func embed(_ text: String) -> [Float]
    /// The same vectors as one by one, in the same order.
    func embed(_ texts: [String]) -> [[Float]]
    /// The vector to look for answers with.
    func embed(question: String) -> [Float]
}

extension TextEmbedding {
    public func embed(_ texts: [String]) -> [[Float]] { texts.map { embed($0) } }
    public func embed(question: String) -> [Float] { embed(question) }
}

public final class EmbeddingService: Sendable {
    public struct Options: Sendable {
        /// Embeddings computed at the same time.
        public var threads = 2
        /// Questions that wait; a further one is answered by words alone.
        public var waitingQueriesMax = 256
        /// Vectors kept in case a text comes again.
        public var cacheCountMax = 4_096
        public init() {}
    }

    private static let usualDimension = 384

    private let embedder: any TextEmbedding
    private let options: Options
    private let pool: NIOThreadPool
    private let cache: EmbeddingCache
    /// Some models make another vector of a question than of the same words in a memory.
    private let questionCache: EmbeddingCache
    private let waitingQueries = Mutex(0)

    /// Late texts go to the threads in portions of this size, so that other questions get their turn between them.
    private static let latePortion = 4

    public init(_ embedder: any TextEmbedding, options: Options = Options()) {
        self.embedder = embedder
        self.options = options
        cache = EmbeddingCache(capacity: options.cacheCountMax)
        questionCache = EmbeddingCache(capacity: options.cacheCountMax / 4)
        pool = NIOThreadPool(numberOfThreads: options.threads)
        pool.start()
    }

    public var model: VectorModel { embedder.model }

    public func stop() async throws { try await pool.shutdownGracefully() }

    /// Lets a test wait until this many queries are queued.
    func untilWaiting(queries: Int) async {
        while waitingQueries.withLock({ $0 < queries }) { await Task.yield() }
    }

    /// Returns the vector of a query, or nil if too many queries wait or the service is stopping.
    /// - Parameter isQuestion: false for a text that is compared with memories as one of their kind.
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

    /// Embeds the texts of memories that have no vector yet, so that a query can find them by meaning. The last texts
    /// come first; those that were not begun by the deadline are missing from the result.
    func late(_ texts: [String], until deadline: ContinuousClock.Instant) async -> [String: [Float]] {
        // A portion that has begun outlasts the deadline, so a model that takes longer gets smaller ones.
        let portionCount = model.dimension > Self.usualDimension ? 1 : Self.latePortion
        return await withTaskGroup(of: [(String, [Float])].self) { group in
            var rest = texts[...]
            var found = [String: [Float]]()
            func beginPortion() {
                let portion = Array(rest.suffix(portionCount))
                guard !portion.isEmpty else { return }
                rest = rest.dropLast(portion.count)
                group.addTask {
                    Array(zip(portion, await self.inPool(until: deadline) { self.compute(portion) } ?? []))
                }
            }
            for _ in 0..<options.threads { beginPortion() }
            while let done = await group.next() {
                found.merge(done) { $1 }
                beginPortion()
            }
            return found
        }
    }

    public static func entry(_ text: String, _ vector: [Float]) -> TextVectors.Entry {
        TextVectors.Entry(text: TextDigest(text), vector: VectorBytes.bytes(vector))
    }

    /// Computes on the caller's thread, so that background work stays out of the clients' queue.
    public func compute(_ texts: [String]) -> [[Float]] { cache.vectors(of: texts) { embedder.embed($0) } }

    /// Returns nil if the work's turn came after the deadline or the service is stopping.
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
