/// Whoever asks right after a write finds the memory by meaning too: the write brings its vector before it is answered,
/// or the question waits for it. A write is done whatever becomes of its vector; the backlog makes good what is left out.

/// An answer that may first want vectors.
protocol AnswerByMeaning: Sendable {
    var wantedTexts: [String] { get }
}
extension RecallResult: AnswerByMeaning {}
extension NearestResult: AnswerByMeaning {}

extension MemoryOperations {
    /// A question waits no longer than this for the vectors of what was just written.
    private static let lateLimit = Duration.seconds(2)
    /// While others write without end, each time of asking may want some more.
    private static let lateRoundsMax = 4

    /// Asks by meaning, and again with the vectors that the store lacks.
    func queryByMeaning<Answer: AnswerByMeaning>(
        _ name: String, _ caller: Caller,
        _ body: @escaping @Sendable (StoreReader, LateVectors, Moment) throws(StoreError) -> Answer
    ) async throws(OperationError) -> Stamped<Answer> {
        let (stamp, now) = (try await barrier(caller.consistency, caller), now())
        func ask(_ late: LateVectors) async throws(OperationError) -> Stamped<Answer> {
            try await read(name, caller, after: stamp) { (reader) throws(StoreError) in try body(reader, late, now) }
        }
        var late = LateVectors()
        guard let embedding else { return try await ask(late) }
        let deadline = ContinuousClock.now + Self.lateLimit
        late.areFinal = false
        for _ in 0..<Self.lateRoundsMax {
            let answer = try await ask(late)
            let wanted = answer.value.wantedTexts
            guard !wanted.isEmpty else { return answer }
            late.vectors.merge(await embedding.late(wanted, until: deadline)) { $1 }
            // Counting would not do, because two memories may hold the same text.
            if wanted.contains(where: { late.vectors[$0] == nil }) { break }
        }
        late.areFinal = true
        return try await ask(late)
    }

    /// What the memory will say, as far as this node knows and if nobody else changes it meanwhile.
    func texts(after command: UpdateCommand, _ caller: Caller) async throws(OperationError) -> [String] {
        guard embedding != nil, command.title != nil || command.content != nil else { return [] }
        if let title = command.title, let content = command.content {
            return [EmbeddedText.of(title: title, content: content)]
        }
        guard let found = try await localMemory(id: command.id, caller) else { return [] }
        return [EmbeddedText.of(title: command.title ?? found.title, content: command.content ?? found.content)]
    }

    /// Brings the vector of a memory whose text the command did not carry.
    /// - Parameter known: its embedded text; nil looks it up.
    func vectorize(id: String, _ known: String? = nil, _ caller: Caller) async {
        guard let embedding, service.hasBaseline() else { return }
        do throws(OperationError) {
            var text = known
            if text == nil {
                try await barrier(.linearizable, caller)
                text = try await localMemory(id: id, caller).map {
                    EmbeddedText.of(title: $0.title, content: $0.content)
                }
            }
            guard let text, let vectors = await embedding.attachment([text]), let entry = vectors.entries.first else {
                return
            }
            let command = SetVectorsCommand(model: vectors.model, items: [.init(id: id, entry: entry)])
            _ = try await submit(.setVectors(command), caller.detached, needs: .open, at: now())
        } catch {
            options.logger.debug("a vector was put off", metadata: ["id": "\(id)"])
        }
    }

    private func localMemory(id: String, _ caller: Caller) async throws(OperationError) -> Memory? {
        try await read("lookup", caller.detached, isBrief: true) { (reader) throws(StoreError) in
            try reader.memory(id: id).flatMap { reader.reaches($0.namespace) ? $0 : nil }
        }.value
    }
}
