import Glibc
import NIOPosix
import Synchronization

/// A model that scores texts for relevance to a query. Calls take milliseconds per text and may be made from several
/// threads.
public protocol TextReranking: Sendable {
    var name: String { get }
    /// Whether the model supports languages other than English.
    var isMultilingual: Bool { get }
    func logit(of text: String, for question: String) -> Float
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
        /// Whether recalls are reranked when the request does not specify it, or nil if the operator has not said.
        public var isDefault: Bool? = true
        /// Whether to skip reranking by default when the embedding model is multilingual and the reranker is
        /// English-only. The reranker would undo that model's matches in other languages.
        public var yieldsToMultilingual = false
        /// The number of top candidates to score. If nil, it depends on `isThorough`.
        public var candidates: Int?
        /// The time that a recall may spend on reranking, including time in the queue.
        public var budgetMilliseconds = 150
        /// Whether a recall that does not ask for reranking skips it where it would not help. See `RerankingPlan`.
        public var isOptional = true
        /// The cores of the node. Optional reranking ends when more recalls than this are in progress.
        public var cores = 1
        /// The number of recalls that are reranked concurrently.
        public var threads = 1
        /// The number of further threads that share the candidates of a recall while no other recall is reranked.
        public var helperThreads = 0
        /// The maximum number of queued and running recalls. Further recalls skip reranking.
        public var waitingMax = 64
        public init() {}

        /// Whether the budget allows reading more candidates, and each as it was written. That takes about three times
        /// as long as reading a `CondensedText`.
        var isThorough: Bool { budgetMilliseconds >= 500 }
        var candidatesMax: Int { candidates ?? (isThorough ? 30 : 20) }
    }

    private struct Load {
        /// The recalls in progress, whether they are reranked or not.
        var recalls = 0
        /// The queued and running jobs.
        var jobs: [RerankingJob] = []

        func hasSpareCore(_ options: Options) -> Bool {
            recalls <= options.cores && jobs.count(where: \.needsThread) < options.threads
        }
    }

    let options: Options
    private let primary: any TextReranking
    /// The reranker for text that may not be English, or nil if no reranker is multilingual.
    private let multilingual: (any TextReranking)?
    private let pool: NIOThreadPool
    private let helpers: NIOThreadPool
    private let load = Mutex(Load())

    /// - Parameter multilingual: A second reranker, for queries and memories that may not be in English.
    public init(_ reranker: any TextReranking, multilingual: (any TextReranking)? = nil, options: Options = Options()) {
        primary = reranker
        self.multilingual = multilingual ?? (reranker.isMultilingual ? reranker : nil)
        self.options = options
        pool = NIOThreadPool(numberOfThreads: options.threads)
        helpers = NIOThreadPool(numberOfThreads: options.helperThreads)
        pool.start()
        helpers.start()
    }

    public var name: String { primary.name }

    /// The name of the multilingual reranker, or nil if there is none.
    var multilingualName: String? { multilingual?.name }

    /// Shuts down the reranking threads.
    public func stop() async throws {
        try await pool.shutdownGracefully()
        try await helpers.shutdownGracefully()
    }

    /// Whether reranking could start at once, and without competing with other recalls.
    var hasSpareCore: Bool { load.withLock { $0.hasSpareCore(options) } }

    /// Counts a recall until `endRecall`. If it finds no free core, the low-priority threads would get too little CPU
    /// time, so the optional jobs end with what they have scored.
    func beginRecall() {
        let displaced = load.withLock { load in
            load.recalls += 1
            return load.recalls > options.cores ? load.jobs.filter(\.isOptional) : []
        }
        for job in displaced { job.end() }
    }

    func endRecall() { load.withLock { $0.recalls -= 1 } }

    /// Scores `count` texts in order until the budget runs out.
    /// - Parameters:
    ///   - inOtherLanguage: Whether the query or the texts may not be in English.
    ///   - isOptional: Whether to score them only while there is a spare core.
    ///   - text: Returns the text at an index. It is called on the reranking threads.
    /// - Returns: The logits of the leading texts that were scored within `budget`.
    func logits(
        count: Int, for question: String, inOtherLanguage: Bool, within budget: Duration, isOptional: Bool,
        text: @escaping @Sendable (Int) -> String
    ) async -> [Float] {
        let reranker = inOtherLanguage ? multilingual ?? primary : primary
        let job = RerankingJob(count: count, isOptional: isOptional) { reranker.logit(of: text($0), for: question) }
        let earlier = load.withLock { load -> Int? in
            guard load.jobs.count < options.waitingMax, !isOptional || load.hasSpareCore(options) else { return nil }
            defer { load.jobs.append(job) }
            return load.jobs.count
        }
        guard let earlier else { return [] }
        pool.submit { state in
            if case .active = state { job.work(while: { true }) } else { job.end() }
            self.load.withLock { $0.jobs.removeAll { $0 === job } }
        }
        for _ in 0..<(earlier == 0 ? options.helperThreads : 0) {
            helpers.submit { state in
                if case .active = state { job.work(while: { self.load.withLock { $0.jobs.count <= 1 } }) }
            }
        }
        return await job.logits(within: budget)
    }
}

/// The candidates of one recall, which one or more threads score in order.
private final class RerankingJob: Sendable {
    let isOptional: Bool
    private let count: Int
    private let score: @Sendable (Int) -> Float
    /// The index of the first candidate that no thread has taken.
    private let next = Atomic(0)
    /// The number of candidates that are being scored.
    private let inProgress = Atomic(0)
    private let scored = AsyncStream<(index: Int, logit: Float)>.makeStream()

    init(count: Int, isOptional: Bool, score: @escaping @Sendable (Int) -> Float) {
        self.count = count
        self.isOptional = isOptional
        self.score = score
    }

    /// Whether a candidate waits for a thread or occupies one, which it may still do after `end`.
    var needsThread: Bool { next.load(ordering: .relaxed) < count || inProgress.load(ordering: .relaxed) > 0 }

    func work(while mayContinue: () -> Bool) {
        // On Linux this affects only the calling thread. It fails only if the thread's priority is already lower.
        _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10)
        while mayContinue() {
            let index = next.add(1, ordering: .relaxed).oldValue
            guard index < count else { return }
            inProgress.add(1, ordering: .relaxed)
            let logit = score(index)
            inProgress.subtract(1, ordering: .relaxed)
            scored.continuation.yield((index, logit))
        }
    }

    /// Leaves the remaining candidates unscored.
    func end() {
        next.store(count, ordering: .relaxed)
        scored.continuation.finish()
    }

    /// Returns the logits before the first one that is missing. Later ones would let worse candidates overtake a better
    /// one only because its thread was slow.
    func logits(within budget: Duration) async -> [Float] {
        let deadline = ContinuousClock.now + budget
        let timer = Task {
            try await Task.sleep(until: deadline)
            end()
        }
        defer {
            timer.cancel()
            end()
        }
        var logits = [Float?](repeating: nil, count: count)
        for await (index, logit) in scored.stream.prefix(count) { logits[index] = logit }
        return logits.prefix { $0 != nil }.compactMap { $0 }
    }
}
