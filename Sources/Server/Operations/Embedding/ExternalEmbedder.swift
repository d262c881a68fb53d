import Logging
import Retry
import Synchronization

/// Embeds texts with an external model, and keeps track of whether its endpoint works.
///
/// After a failure, callers are refused at once until a check in the background succeeds. Every batch of stored texts
/// and one query a second also carry the fingerprint text, so that no vector of another model is ever stored. An
/// endpoint that works is not checked in the background, because hosted ones count every request against a quota.
public final class ExternalEmbedder: Sendable {
    /// The time limits.
    struct Options: Sendable {
        /// How long a query waits for its vector.
        var queryTime = Duration.milliseconds(1_500)
        /// How long a request of the backlog may take. A check gets half of that.
        var backlogTime = Duration.seconds(30)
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
        /// Whether the texts are suspected of causing the endpoint's requests for a pause.
        var isolatesThrottling = false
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
        var batches: BatchSizing
        var outageStart = ContinuousClock.now
        var queryOutages = EndpointOutages()
        var documentOutages = EndpointOutages()
    }

    /// The same model on other hardware or with other rounding stays above this cosine similarity.
    private static let sameModelSimilarity: Float = 0.98
    private static let pauseMillisecondsMax: UInt64 = 5_000
    private static let backoff = Backoff(milliseconds: 250...pauseMillisecondsMax)
    private static let throttledPauseMax = Duration.seconds(300)
    private static let problemLifetime = Duration.seconds(300)
    /// A token is at least one byte, and OpenAI accepts 300,000 tokens in a request.
    private static let requestBytesMax = 256 << 10
    /// A rejected text of this size is not too long for any model, so it is not split further.
    private static let splitBytesMin = 64

    public let model: ExternalModel
    private let endpoint: EmbeddingEndpoint
    private let options: Options
    private let logger: Logger
    private let state: Mutex<State>
    private let failures = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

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
        state = Mutex(State(batches: BatchSizing(dimension: model.fingerprint.count)))
    }

    public var health: Health {
        state.withLock { state in
            var health = state.health
            health.problem = health.problem ?? state.documentOutages.problem ?? state.queryOutages.problem
            return health
        }
    }

    /// Whether the backlog may send texts. It tolerates an endpoint that is too slow for queries.
    public var servesBacklog: Bool { state.withLock { $0.failure == nil || $0.failure?.kind == .slow } }
    /// The number of texts that one request should have now.
    public var batchSize: Int { state.withLock { $0.batches.size } }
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
        do {
            let vector = try await vectors(of: [text], call, areStored: !isQuestion)[0]
            if vector != nil { state.withLock { $0.queryOutages = EndpointOutages() } }
            return vector
        } catch {
            // One caller's very long text says nothing about the endpoint's speed.
            if error.kind != .timedOut || text.utf8.count <= model.inputBytesMax {
                record(error.kind == .timedOut ? slow : error, in: \.queryOutages)
            }
            return nil
        }
    }

    /// Marks the endpoint as slow if a writer has waited as long as a query may, so that the next ones do not wait.
    func noteFailure(toEmbed text: String, after wait: Duration) {
        guard servesQueries, wait >= options.queryTime, text.utf8.count <= model.inputBytesMax else { return }
        record(slow, in: \.queryOutages)
    }

    /// Embeds stored texts. The backlog passes no deadline.
    /// - Returns: Nil if the endpoint fails. Otherwise a vector for each text, or nil for a text that it refuses.
    func documents(_ texts: [String], until deadline: ContinuousClock.Instant?) async -> [[Float]?]? {
        guard deadline == nil ? servesBacklog : servesQueries else { return nil }
        guard !texts.isEmpty else { return [] }
        let call = Call(
            prefix: model.documentPrefix, deadline: deadline,
            isolatesThrottling: state.withLock { $0.documentOutages.areRepeated })
        do {
            let found = try await vectors(of: texts, call, areStored: true)
            // A refused text is sent again later, and should then start no further outage.
            state.withLock {
                $0.documentOutages = EndpointOutages(count: found.contains(nil) ? $0.documentOutages.count : 0)
            }
            return found
        } catch {
            if deadline == nil || error.kind != .timedOut { record(error, in: \.documentOutages) }
            if deadline == nil { state.withLock { $0.batches.failed() } }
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
            if call.deadline == nil { state.withLock { $0.batches.succeeded(count: batch.count, in: .now - start) } }
            return vectors
        case .failure(let error): failure = error
        }
        try await verify(within: timeLeft(call))
        let mayBeTooLarge = call.deadline == nil && batch.count > 1
        if mayBeTooLarge, failure.kind != .timedOut, case .success(let vectors) = try await attempt(batch, call) {
            return vectors
        }
        var plain = call
        plain.verifies = false
        var causes = 0
        let vectors = try await isolate(batch, plain, causes: &causes)
        try await verify(within: timeLeft(call))
        if mayBeTooLarge, causes == 0 { state.withLock { $0.batches.wasTooLarge(count: batch.count) } }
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
        guard ![.dropped, .timedOut].contains(failure.kind), text.utf8.count > Self.splitBytesMin else {
            // The text is to blame only if another one succeeds now.
            try await probe(withFingerprint: false, within: timeLeft(call))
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
        do { answer = try await endpoint.embed(inputs, isCheck: false, within: timeLeft(call)) } catch {
            state.withLock { $0.health.failures += 1 }
            let isLate = error.kind == .timedOut && call.deadline != nil
            let isThrottled = error.kind == .throttled && !call.isolatesThrottling
            if error.kind == .unusable || isThrottled || isLate || Task.isCancelled { throw error }
            return .failure(error)
        }
        try compare(answer, hasFingerprint: call.verifies)
        return .success(Array(answer.vectors.prefix(texts.count)))
    }

    private func timeLeft(_ call: Call) -> Duration { call.deadline.map { $0 - .now } ?? options.backlogTime }

    // MARK: Health

    /// Checks the endpoint at the start and during each outage, until the task is cancelled.
    func monitor() async {
        await check(within: options.backlogTime / 2)
        for await _ in failures.stream {
            while !servesQueries {
                if state.withLock({ .now >= $0.nextCheck }) { await check(within: options.backlogTime / 2) }
                guard await Task.pause(for: .milliseconds(100)) else { return }
            }
        }
    }

    /// Closes the connections.
    func close() async { await endpoint.close() }

    /// Sends a small batch and updates `health`, unless the endpoint has asked for a pause.
    func check(within time: Duration) async {
        var start = ContinuousClock.now
        guard state.withLock({ start >= $0.quietUntil }) else { return }
        do { try await probe(withFingerprint: true, within: time) } catch {
            guard ![.throttled, .timedOut, .unusable].contains(error.kind) else { return record(error) }
            // Some endpoints accept only one text at a time.
            do throws(EndpointFailure) {
                try await verify(within: time)
                start = .now
                try await probe(withFingerprint: false, within: time)
            } catch {
                return record(error)
            }
        }
        guard ContinuousClock.now - start <= options.queryTime else { return record(slow) }
        let hasRecovered = state.withLock { state in
            guard ContinuousClock.now >= state.quietUntil else { return false }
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

    /// Embeds a harmless text that is new, because a gateway may serve the fingerprint from its cache during an outage.
    private func probe(withFingerprint: Bool, within time: Duration) async throws(EndpointFailure) {
        let shelf = Int.random(in: 1...99_999)
        let row = Int.random(in: 1...99_999)
        let text = "The library keeps its maps of the coast on shelf \(shelf), in row \(row)."
        let inputs = withFingerprint ? [text, EmbeddingEndpoint.fingerprintText] : [text]
        state.withLock { $0.health.requests += 1 }
        do throws(EndpointFailure) {
            let answer = try await endpoint.embed(inputs, isCheck: true, within: time)
            try compare(answer, hasFingerprint: withFingerprint)
            guard answer.vectors[0] != nil else {
                throw EndpointFailure(.unusable, "its vectors are zero or not finite; see its server's log")
            }
        } catch {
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
        state.withLock {
            $0.verifiedAt = .now
            $0.health.hasAnswered = true
        }
    }

    /// - Parameter outages: Those of the kind of request that failed, or nil for a check.
    private func record(_ failure: EndpointFailure, in outages: WritableKeyPath<State, EndpointOutages>? = nil) {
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
            if state.failure == nil {
                state.outageStart = now
                if let outages {
                    state[keyPath: outages].count += 1
                    state[keyPath: outages].cause = (problem, max(now, state.quietUntil) + Self.problemLifetime)
                }
            }
            if state.failure == nil || now >= state.nextCheck {
                // A quota can stay used up for a day, and checks may count against it.
                let pause = failure.kind == .throttled ? (now - state.outageStart) / 4 : .zero
                state.nextCheck = now + max(state.backoff.next(), min(pause, Self.throttledPauseMax))
            }
            state.health.problem = problem
            return exchange(&state.failure, with: failure)?.kind != failure.kind
        }
        failures.continuation.yield()
        if isNew { logger.warning("\(problem)") }
    }
}
