// Has the reranker read the candidates of recalls, as many as each one's time allows.
//
// The service has its own threads, less urgent than those of any request, and holds no connection to the store. The
// time is kept by whoever asks and not by those threads, so an answer is not late however busy the machine is.

import Glibc
import NIOPosix
import Synchronization

/// What reads a question together with texts. Calls take milliseconds for each text, and may come from several threads.
public protocol TextReranking: Sendable {
    var name: String { get }
    /// Whether it reads other languages than English.
    var isMultilingual: Bool { get }
    /// - Parameter take: gets the logits of the next few texts, in their order, and returns whether to go on.
    func score(_ texts: [String], for question: String, take: ([Float]) -> Bool)
}

extension TextReranking {
    public var isMultilingual: Bool { false }
}

public final class RerankingService: Sendable {
    public struct Options: Hashable, Sendable {
        /// Whether a recall that does not say is reranked.
        public var isDefault = true
        /// It is not while a multilingual model answers and the reranker knows English only, because it would undo what
        /// that model finds in other languages.
        public var yieldsToMultilingual = false
        /// So many of the best candidates are read.
        public var candidatesMax = 30
        /// What a recall may spend on waiting for the reranker and on being read.
        public var budgetMilliseconds = 150
        /// Recalls that are read at the same time.
        public var threads = 1
        /// Recalls that wait or are being read; a further one is answered without the reranker.
        public var waitingMax = 64
        public init() {}
    }

    let options: Options
    private let usual: any TextReranking
    /// For what may not be English; nil: no reranker knows other languages.
    private let multilingual: (any TextReranking)?
    private let pool: NIOThreadPool
    private let waitingCount = Mutex(0)

    /// - Parameter multilingual: a second reranker, for questions and memories that may not be in English.
    public init(_ reranker: any TextReranking, multilingual: (any TextReranking)? = nil, options: Options = Options()) {
        usual = reranker
        self.multilingual = multilingual ?? (reranker.isMultilingual ? reranker : nil)
        self.options = options
        pool = NIOThreadPool(numberOfThreads: options.threads)
        pool.start()
    }

    public var name: String { usual.name }

    /// nil: no reranker knows other languages.
    var multilingualName: String? { multilingual?.name }

    public func stop() async throws { try await pool.shutdownGracefully() }

    /// - Parameter inOtherLanguage: the question or the texts may not be in English.
    /// - Returns: the logits of the first texts, as many as were read within `budget`.
    func logits(
        of texts: [String], for question: String, inOtherLanguage: Bool = false, within budget: Duration
    ) async -> [Float] {
        let reranker = inOtherLanguage ? multilingual ?? usual : usual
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
        // The time may have run out in the queue.
        guard deliver([]) else { return }
        // On Linux this concerns the calling thread alone. It is refused only where the thread is less urgent already.
        _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10)
        reranker.score(texts, for: question, take: deliver)
    }
}
