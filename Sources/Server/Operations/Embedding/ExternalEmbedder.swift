import Logging
import Retry
import Synchronization

/// Embeds texts with an external model, and keeps track of whether its endpoint works.
///
/// After a failure, callers are refused at once until a check in the background succeeds. Every batch of stored texts
/// and one query a second also carry the fingerprint text, so that no vector of another model is ever stored.
public final class ExternalEmbedder: Sendable {
    /// The time limits.
    struct Options: Sendable {
        /// How long a query waits for its vector.
        var queryTime = Duration.milliseconds(1_500)
        /// How long a request of the backlog may take. A check gets half of that.
        var backlogTime = Duration.seconds(30)
        /// The pause between checks of a working endpoint that is not in use.
        var idlePause = Duration.seconds(30)
    }

    /// The state of the endpoint, as this node sees it.
    public struct Health: Sendable {
        /// What is wrong and how to fix it, or nil if the endpoint works.
        public var problem: String?
        /// Whether the endpoint has ever given this node the model's fingerprint.
        public var hasAnswered = false
        public var requests = 0
        public var failures = 0
    }

    /// The requests for one caller.
    private struct Call {
        var prefix: String
        /// Nil for the backlog, for which nobody waits.
        var deadline: ContinuousClock.Instant?
        var verifies = true
    }

    private struct State {
        var health = Health()
        var failure: EndpointFailure?
        var verifiedAt: ContinuousClock.Instant?
        var nextCheck = ContinuousClock.now
        /// The end of the pause that the endpoint asked for.
        var quietUntil = ContinuousClock.now
        var failedAt = ContinuousClock.now
        var backoff = ExternalEmbedder.backoff
        var batchSize = 16
        var batchSizeMax: Int
    }

    /// The same model on other hardware or with other rounding stays above this cosine similarity.
    private static let sameModelSimilarity: Float = 0.98
    private static let pauseMillisecondsMax: UInt64 = 5_000
    private static let backoff = Backoff(milliseconds: 250...pauseMillisecondsMax)
    /// Queries wait behind a batch in the endpoint's server, so batches are sized to take about this long.
    private static let batchTimes = Duration.milliseconds(400)...Duration.milliseconds(800)
    /// A token is at least one byte, and OpenAI accepts 300,000 tokens in a request.
    private static let requestBytesMax = 256 << 10
    /// A rejected text of this size is not too long for any model, so it is not split further.
    private static let splitBytesMin = 64

    public let model: ExternalModel
    private let endpoint: EmbeddingEndpoint
    private let options: Options
    private let logger: Logger
    private let state: Mutex<State>

    /// Creates the embedder without sending anything.
    /// - Parameter environment: The node's variables, which permit the endpoint and give its key.
    public convenience init(_ model: ExternalModel, environment: [String: String], logger: Logger) {
        self.init(model, environment: environment, options: Options(), logger: logger)
    }

    init(_ model: ExternalModel, environment: [String: String], options: Options, logger: Logger) {
        self.model = model
        self.options = options
        self.logger = logger
        endpoint = EmbeddingEndpoint(url: model.endpoint, name: model.name, environment: environment)
        // The vectors of one batch become one log entry, of at most 512 KiB.
        state = Mutex(State(batchSizeMax: min(256, (1 << 18) / max(1, model.fingerprint.count))))
    }

    public var health: Health { state.withLock { $0.health } }
    /// Whether the backlog may send texts. It tolerates an endpoint that is too slow for queries.
    public var servesBacklog: Bool { state.withLock { $0.failure == nil || $0.failure?.kind == .slow } }
    /// The number of texts that one request should have now.
    public var batchSize: Int { state.withLock { min($0.batchSize, $0.batchSizeMax) } }
    var servesQueries: Bool { state.withLock { $0.failure == nil } }

    static func isSameModel(_ one: [Float], _ other: [Float]) -> Bool {
        one.count == other.count && zip(one, other).reduce(0) { $0 + $1.0 * $1.1 } >= sameModelSimilarity
    }

    // MARK: Embedding

    /// Returns the vector of a text for which a client waits, or nil if the endpoint refuses it or fails.
    func query(_ text: String, isQuestion: Bool) async -> [Float]? {
        let now = ContinuousClock.now
        let isVerified = state.withLock { $0.verifiedAt.map { now < $0 + .seconds(1) } ?? false }
        let call = Call(
            prefix: isQuestion ? model.queryPrefix : model.documentPrefix, deadline: now + options.queryTime,
            verifies: !(isQuestion && isVerified))
        do { return try await vectors(of: [text], call, areStored: !isQuestion)[0] } catch {
            // One caller's very long text says nothing about the endpoint's speed.
            if error.kind != .timedOut { record(error) } else if text.utf8.count <= model.inputBytesMax { record(slow) }
            return nil
        }
    }

    /// Embeds stored texts.
    /// - Parameter deadline: Nil for the backlog.
    /// - Returns: Nil if the endpoint fails. Otherwise a vector for each text, or nil for a text that it refuses.
    func documents(_ texts: [String], until deadline: ContinuousClock.Instant?) async -> [[Float]?]? {
        guard deadline == nil ? servesBacklog : servesQueries else { return nil }
        do {
            return try await vectors(of: texts, Call(prefix: model.documentPrefix, deadline: deadline), areStored: true)
        } catch {
            if deadline == nil || error.kind != .timedOut { record(error) }
            // A limit on tokens per minute can be lower than one large batch.
            if deadline == nil { state.withLock { $0.batchSize = min($0.batchSize, max(8, $0.batchSize / 2)) } }
            return nil
        }
    }

    private func vectors(of texts: [String], _ call: Call, areStored: Bool) async throws(EndpointFailure) -> [[Float]?]
    {
        let bytesMax = max(Self.splitBytesMin, model.inputBytesMax)
        let pieces = texts.map { TextPiece.split($0, bytesMax: bytesMax, favorsBeginning: areStored) }
        var rest = pieces.joined().map(\.text)[...]
        var found = [[Float]?]()
        while !rest.isEmpty {
            var bytes = 0
            let batch = rest.prefix(batchSize).prefix { text in
                defer { bytes += call.prefix.utf8.count + text.utf8.count }
                return bytes < Self.requestBytesMax
            }
            found += try await embed(batch, call)
            rest = rest.dropFirst(batch.count)
        }
        var unused = found[...]
        return pieces.map { pieces in
            defer { unused = unused.dropFirst(pieces.count) }
            return TextPiece.mean(of: unused.prefix(pieces.count), pieces)
        }
    }

    /// Embeds one batch. If it fails although the endpoint works, this finds the texts that are to blame.
    private func embed(_ batch: ArraySlice<String>, _ call: Call) async throws(EndpointFailure) -> [[Float]?] {
        let start = ContinuousClock.now
        let failure: EndpointFailure
        switch try await attempt(batch, call) {
        case .success(let vectors):
            if call.deadline == nil { resizeBatches(after: batch.count, took: .now - start) }
            return vectors
        case .failure(let error): failure = error
        }
        try await verify(within: timeLeft(call))
        var plain = call
        plain.verifies = false
        var causes = 0
        let vectors = try await isolate(batch, plain, causes: &causes)
        try await verify(within: timeLeft(call))
        if call.deadline == nil, causes == 0, batch.count > 1 {
            // No text is to blame, so the batch was too large.
            state.withLock { state in
                state.batchSize = batch.count / 2
                // A 403 states no limit, because it may be due to a key that has since been replaced.
                if case .rejected(let status) = failure.kind, status < 500, status != 403 {
                    state.batchSizeMax = state.batchSize
                }
            }
        }
        return vectors
    }

    /// Embeds the halves of a batch that failed, and the pieces of a single text that is rejected.
    /// - Parameter causes: Counts the texts that fail by themselves.
    private func isolate(
        _ batch: ArraySlice<String>, _ call: Call, causes: inout Int
    ) async throws(EndpointFailure) -> [[Float]?] {
        var found = [[Float]?]()
        for half in [batch.prefix(batch.count / 2), batch.dropFirst(batch.count / 2)] where !half.isEmpty {
            switch try await attempt(half, call) {
            case .success(let vectors): found += vectors
            case .failure where half.count > 1: found += try await isolate(half, call, causes: &causes)
            case .failure(let failure):
                causes += 1
                found.append(try await embedInPieces(half[half.startIndex], after: failure, call))
            }
        }
        return found
    }

    /// Servers share no error code for a text that is too long, so any rejected text is tried in smaller pieces.
    private func embedInPieces(
        _ text: String, after failure: EndpointFailure, _ call: Call
    ) async throws(EndpointFailure) -> [Float]? {
        guard case .rejected = failure.kind, text.utf8.count > Self.splitBytesMin else {
            // The endpoint may have failed since it was verified.
            try await verify(within: timeLeft(call))
            return nil
        }
        let pieces = TextPiece.split(text, bytesMax: text.utf8.count * 3 / 4)
        var found = [[Float]?]()
        for piece in pieces {
            switch try await attempt([piece.text], call) {
            case .success(let vectors): found += vectors
            case .failure(let failure): found.append(try await embedInPieces(piece.text, after: failure, call))
            }
            if found.last == .some(nil) { return nil }
        }
        return TextPiece.mean(of: found[...], pieces)
    }

    /// Sends one request.
    /// - Returns: The vectors, or a failure that the texts may have caused. Any other failure is thrown.
    private func attempt(
        _ texts: ArraySlice<String>, _ call: Call
    ) async throws(EndpointFailure) -> Result<[[Float]?], EndpointFailure> {
        // The API refuses an empty input.
        var inputs = texts.map { call.prefix + (Validation.isBlank($0) ? "-" : $0) }
        if call.verifies { inputs.append(EmbeddingEndpoint.fingerprintText) }
        let paused = state.withLock { state in
            state.health.requests += 1
            return ContinuousClock.now < state.quietUntil ? state.failure : nil
        }
        if var paused {
            paused.pause = nil
            throw paused
        }
        let answer: EmbeddingEndpoint.Answer
        do { answer = try await endpoint.embed(inputs, within: timeLeft(call)) } catch {
            state.withLock { $0.health.failures += 1 }
            let isLate = error.kind == .timedOut && call.deadline != nil
            if error.kind == .unusable || isLate || Task.isCancelled { throw error }
            return .failure(error)
        }
        try compare(answer, hasFingerprint: call.verifies)
        return .success(Array(answer.vectors.prefix(texts.count)))
    }

    private func timeLeft(_ call: Call) -> Duration { call.deadline.map { $0 - .now } ?? options.backlogTime }

    private func resizeBatches(after count: Int, took time: Duration) {
        state.withLock { state in
            if time > Self.batchTimes.upperBound {
                state.batchSize = min(state.batchSize, max(8, count / 2))
            } else if time < Self.batchTimes.lowerBound, 2 * count > state.batchSize {
                state.batchSize = min(state.batchSizeMax, 2 * state.batchSize)
            }
        }
    }

    // MARK: Health

    /// Checks the endpoint whenever that is due, until the task is cancelled.
    func monitor() async {
        while !Task.isCancelled {
            if state.withLock({ ContinuousClock.now >= $0.nextCheck }) { await check(within: options.backlogTime / 2) }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { break }
        }
    }

    /// Closes the connections.
    func close() async { await endpoint.close() }

    /// Asks for the fingerprint and updates `health`, unless the endpoint has asked for a pause.
    func check(within time: Duration) async {
        let start = ContinuousClock.now
        guard state.withLock({ start >= $0.quietUntil }) else { return }
        do { try await verify(within: time) } catch { return record(error) }
        guard ContinuousClock.now - start <= options.queryTime else { return record(slow) }
        let hasRecovered = state.withLock { state in
            guard ContinuousClock.now >= state.quietUntil else { return false }
            state.nextCheck = .now + options.idlePause
            state.health.problem = nil
            return exchange(&state.failure, with: nil) != nil
        }
        if hasRecovered { logger.notice("the embedding endpoint \(model.endpoint) works again") }
    }

    private var slow: EndpointFailure {
        let limit = Int(options.queryTime / .milliseconds(1))
        return EndpointFailure(.slow, "it takes more than \(limit) ms for a query; check its server's load")
    }

    private func verify(within time: Duration) async throws(EndpointFailure) {
        state.withLock { $0.health.requests += 1 }
        do { try compare(try await endpoint.fingerprint(within: time), hasFingerprint: true) } catch {
            state.withLock { $0.health.failures += 1 }
            throw error
        }
    }

    /// Throws unless the answer comes from the chosen model.
    private func compare(_ answer: EmbeddingEndpoint.Answer, hasFingerprint: Bool) throws(EndpointFailure) {
        func changed(_ how: String) -> EndpointFailure {
            EndpointFailure(
                .unusable,
                "it now serves another model: \(how); restore the previous model, or change to this one with `mneme "
                    + "model use NAME --endpoint URL`")
        }
        guard answer.dimension == model.fingerprint.count else {
            throw changed("its vectors have \(answer.dimension) dimensions instead of \(model.fingerprint.count)")
        }
        guard [model.name, model.answeredName].contains(answer.name ?? model.name) else {
            throw changed("its responses no longer name \(model.answeredName.escapedLine)")
        }
        guard hasFingerprint else { return }
        guard let vector = answer.vectors.last ?? nil, Self.isSameModel(vector, model.fingerprint) else {
            throw changed("a known text gets a different vector")
        }
        state.withLock { state in
            (state.verifiedAt, state.health.hasAnswered) = (.now, true)
            if state.failure == nil { state.nextCheck = .now + options.idlePause }
        }
    }

    private func record(_ failure: EndpointFailure) {
        // A request whose client has left is cut off by this node.
        guard !Task.isCancelled else { return }
        let problem = "the embedding endpoint \(model.endpoint) cannot be used: \(failure.text)"
        let isNew = state.withLock { state in
            let now = ContinuousClock.now
            if let pause = failure.pause { state.quietUntil = max(state.quietUntil, now + pause) }
            // A check can succeed while batches keep failing, so only a long time without failures ends the backoff.
            if now > state.failedAt + .milliseconds(2 * Self.pauseMillisecondsMax) { state.backoff = Self.backoff }
            state.failedAt = now
            // Requests that fail together count as one failure.
            if state.failure == nil || now >= state.nextCheck { state.nextCheck = now + state.backoff.next() }
            state.health.problem = problem
            return exchange(&state.failure, with: failure)?.kind != failure.kind
        }
        if isNew { logger.warning("\(problem)") }
    }
}
