import Glibc
import NIOPosix
import Synchronization

/// A model that scores texts for relevance to a query. Calls take milliseconds per text and may be made from several
/// threads.
public protocol TextReranking: Sendable {
    var name: String { get }
    /// Whether the model supports languages other than English.
    var isMultilingual: Bool { get }
    /// Scores the texts in small batches.
    /// - Parameter take: Receives the logits of each batch, in order, and returns whether to continue.
    func score(_ texts: [String], for question: String, take: ([Float]) -> Bool)
}

extension TextReranking {
    public var isMultilingual: Bool { false }
}

/// Runs reranker models on a thread pool, with a bounded queue and a time budget per recall.
///
/// The service has its own low-priority threads and no connection to the store. The waiting request enforces the
/// deadline, not those threads, so a busy machine does not delay the response.
public final class RerankingService: Sendable {
    /// The defaults and limits of reranking.
    public struct Options: Hashable, Sendable {
        /// Whether recalls are reranked when the request does not specify it.
        public var isDefault = true
        /// Whether to skip reranking by default when the embedding model is multilingual and the reranker is
        /// English-only. The reranker would undo that model's matches in other languages.
        public var yieldsToMultilingual = false
        /// The number of top candidates to score.
        public var candidatesMax = 30
        /// The time that a recall may spend on reranking, including time in the queue.
        public var budgetMilliseconds = 150
        /// The number of recalls that are reranked concurrently.
        public var threads = 1
        /// The maximum number of queued and running recalls. Further recalls skip reranking.
        public var waitingMax = 64
        public init() {}
    }

    let options: Options
    private let primary: any TextReranking
    /// The reranker for text that may not be English, or nil if no reranker is multilingual.
    private let multilingual: (any TextReranking)?
    private let pool: NIOThreadPool
    private let waitingCount = Mutex(0)

    /// - Parameter multilingual: A second reranker, for queries and memories that may not be in English.
    public init(_ reranker: any TextReranking, multilingual: (any TextReranking)? = nil, options: Options = Options()) {
        primary = reranker
        self.multilingual = multilingual ?? (reranker.isMultilingual ? reranker : nil)
        self.options = options
        pool = NIOThreadPool(numberOfThreads: options.threads)
        pool.start()
    }

    public var name: String { primary.name }

    /// The name of the multilingual reranker, or nil if there is none.
    var multilingualName: String? { multilingual?.name }

    /// Shuts down the reranking thread pool.
    public func stop() async throws { try await pool.shutdownGracefully() }

    /// Scores `texts` in order until the budget runs out.
    /// - Parameter inOtherLanguage: Whether the query or the texts may not be in English.
    /// - Returns: The logits of the leading texts that were scored within `budget`.
    func logits(
        of texts: [String], for question: String, inOtherLanguage: Bool = false, within budget: Duration
    ) async -> [Float] {
        let reranker = inOtherLanguage ? multilingual ?? primary : primary
        let mayWait = waitingCount.withLock { count in
            guard count < options.waitingMax else { return false }
            count += 1
            return true
        }
        guard mayWait else { return [] }
        let deadline = ContinuousClock.now + budget
        let (passes, sink) = AsyncStream<[Float]>.makeStream()
        pool.submit { state in
            if case .active = state { Self.read(texts, for: question, by: reranker, into: sink) }
            self.waitingCount.withLock { $0 -= 1 }
            sink.finish()
        }
        let timer = Task {
            try await Task.sleep(until: deadline)
            sink.finish()
        }
        defer { timer.cancel() }
        var logits: [Float] = []
        for await pass in passes { logits += pass }
        return logits
    }

    private static func read(
        _ texts: [String], for question: String, by reranker: any TextReranking,
        into sink: AsyncStream<[Float]>.Continuation
    ) {
        func deliver(_ logits: [Float]) -> Bool {
            if case .terminated = sink.yield(logits) { false } else { true }
        }
        // The deadline may have passed while the job was queued.
        guard deliver([]) else { return }
        // On Linux this affects only the calling thread. It fails only if the thread's priority is already lower.
        _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10)
        reranker.score(texts, for: question, take: deliver)
    }
}
