import Foundation
import Logging
import MnemeStore
import NIOCore
import NIOPosix
import Operations
import Raft
import Service

/// Embeds memories and the texts of records in the background after their writes were acknowledged, and completes
/// changes of the embedding model.
///
/// The leader computes the vectors at low priority and proposes them, and every replica stores them. A memory's text
/// may change while its vector is computed. The command therefore identifies the text that was embedded, and the state
/// machine ignores the vector if the row's text differs. `proposeBeforeErasure` keeps that of an erased text out of the
/// log.
struct EmbeddingBacklog: Sendable {
    /// The number of texts that one thread embeds per command, which takes a fraction of a second.
    private static let batchSize = 16
    private static let threadCount = min(4, ResourceLimits.coreCount)
    /// The number of concurrent requests to the endpoint of an external model.
    private static let requestCount = 2
    private static let pause = Duration.milliseconds(100)
    /// This pause is longer because a full disk or a lost majority lasts a while, and scanning all rows is costly.
    private static let pauseAfterFailure = Duration.seconds(5)
    /// Writes keep arriving, so a model's vectors count as complete when at most this many rows lack one. A recall can
    /// embed that many rows itself.
    private static let missingVectorsMax = 32
    /// The number of row IDs that one step of the scan for long memories covers.
    private static let scanStepRows: Int64 = 2_048
    /// How long a model switch waits for members that have the model's files to load it. They may be down.
    private static let loadTimeout = Duration.seconds(15)

    /// The current leader's progress. It is not replicated, so a new leader starts over.
    private struct Progress {
        /// The level at which the rows were scanned. A higher one may allow more vectors for each.
        var featureLevel: UInt16?
        /// For each model whose scan for rows without a vector is done: the next row of the scan for long memories, or
        /// nil once that has finished too.
        var longRows: [String: Int64?] = [:]
        /// The model that the cluster is switching to, and the time since which its vectors have been complete.
        var complete: (tag: String, since: ContinuousClock.Instant)?
        /// The models to keep, set once the vectors of all other models have been dropped.
        var keptTags: Set<String>?
        var retries: [String: RefusalRetries] = [:]
        /// Whether the last round left nothing to do until the store or the models change, apart from `retries`.
        var isSettled = false

        var sleepMax: Duration? { !isSettled ? .zero : retries.values.allSatisfy(\.isEmpty) ? nil : .seconds(1) }
    }

    let service: ReplicatedMemoryService
    let store: MemoryStore
    let models: NodeModels
    let isLeader: @Sendable () -> Bool
    let members: @Sendable () -> [UInt64]
    let clock: any Clock
    let logger: Logger

    /// Processes the backlog until the task is cancelled.
    func run() async {
        let threads = NIOThreadPool(numberOfThreads: Self.threadCount)
        threads.start()
        let pace = BacklogThrottle(appliedIndex: { [store] in store.applied().index })
        var progress = Progress()
        var pause = Self.pause
        let listener = service.context.activity.makeListener()
        while await listener.wait(atLeast: pause, atMost: isLeader() ? progress.sleepMax : nil) {
            pause = Self.pause
            if let note = store.takeVectorWarning() { logger.warning("vectors: \(note)") }
            do {
                while isLeader(), !Task.isCancelled,
                    try await pace.throttled({ try await round(&progress, threads) })
                {}
                if !isLeader() { progress = Progress() }
            } catch {
                progress = Progress()
                pause = Self.pauseAfterFailure
                logger.debug("embedding postponed: \(error)")
            }
        }
        do { try await threads.shutdownGracefully() } catch {
            logger.debug("the embedding threads did not shut down: \(error)")
        }
    }

    /// Embeds one batch for each model, so that new memories get vectors even during a model change.
    /// - Returns: whether there may be more to do.
    private func round(_ progress: inout Progress, _ threads: NIOThreadPool) async throws -> Bool {
        let level = store.featureLevel()
        if progress.featureLevel != level { progress = Progress(featureLevel: level) }
        let status = store.modelState()
        var isBusy = false
        var completeTags = [String]()
        var drainedCount = 0
        let ready = models.wantedTags(status).compactMap { models.ready($0, in: store) }
        for embedding in ready {
            let tag = embedding.model.tag
            guard embedding.external?.servesBacklog != false else { continue }
            if progress.longRows[tag] == nil { try await scanAllRows(tag, &progress) }
            store.enqueueRowsWithoutVector(progress.retries[tag]?.takeDue(at: .now) ?? [], of: tag)
            // Reserve a quarter of the batch for the newest rows, so that new memories do not wait behind an import.
            let pace = Self.pace(of: embedding)
            let limit = pace.batchSize * pace.concurrency
            let rows = store.takeRowsWithoutVector(of: tag, limit: limit, newest: limit / 4)
            guard try await embed(rows, by: embedding, threads, &progress) else { continue }
            // Each batch makes every node commit, so new rows gather during a pause unless they fill one.
            if rows.count >= limit { isBusy = true }
            guard rows.count < limit else { continue }
            let report = store.vectorReport(of: tag)
            if store.takeRowsWithoutVectorOverflow(of: tag) {
                progress.longRows.removeValue(forKey: tag)
            } else if report.pending <= Self.missingVectorsMax,
                report.refusedTexts <= max(Self.missingVectorsMax, report.vectors)
            {
                // An endpoint that refuses most texts must not replace a model that works.
                completeTags.append(tag)
            }
            if progress.longRows[tag] != nil { drainedCount += 1 }
            if try await scanLongRows(tag, &progress) { isBusy = true }
        }
        progress.isSettled = drainedCount == ready.count && status.next == nil
        if let next = status.next, completeTags.contains(next) { try await finish(next, status, &progress) }
        // If the cluster has not chosen a model, drop other models' vectors only once the leader's own are complete.
        guard status.current != nil || !completeTags.isEmpty else { return isBusy }
        return try await dropUnused(&progress) || isBusy
    }

    /// Queues every row that lacks vectors of this model. Reads must not run on the low-priority embedding threads: a
    /// read may have to commit the apply queue's transaction, which would then wait for those threads.
    private func scanAllRows(_ tag: String, _ progress: inout Progress) async throws {
        _ = store.takeRowsWithoutVectorOverflow(of: tag)
        let rows = try await service.read { (reader) throws(StoreError) in
            try reader.allRows() + reader.recordRows(withoutVectorsOf: tag)
                + reader.refusedRows(of: tag, limit: RefusalRetries.countMax)
        }
        store.enqueueRowsWithoutVector(rows, of: tag)
        let partly = try await service.read { (reader) throws(StoreError) in try reader.partlyEmbeddedRows(of: tag) }
        store.enqueue(partly, withVectorsAtMost: Passages.earlierVectorsMax, of: tag)
        progress.longRows[tag] = 0
    }

    /// Scans one range of rows for long memories, which need one vector per passage (section of the text). Those that
    /// were embedded below feature level 6 have only a single vector.
    /// - Returns: Whether a range was scanned.
    private func scanLongRows(_ tag: String, _ progress: inout Progress) async throws -> Bool {
        guard let first = progress.longRows[tag] ?? nil else { return false }
        let range = first..<first + Self.scanStepRows
        let rows = try await service.read { (reader) throws(StoreError) in try reader.longRows(in: range) }
        store.enqueue(rows ?? [], withVectorsAtMost: 1, of: tag)
        progress.longRows.updateValue(rows == nil ? nil : range.upperBound, forKey: tag)
        return true
    }

    // MARK: Vectors

    private static func pace(of embedding: EmbeddingService) -> (batchSize: Int, concurrency: Int) {
        embedding.external.map { ($0.batchSize, requestCount) } ?? (batchSize, threadCount)
    }

    /// - Returns: False if the model's endpoint failed. The rows without vectors are then queued again.
    private func embed(
        _ rows: [Int64], by embedding: EmbeddingService, _ threads: NIOThreadPool, _ progress: inout Progress
    ) async throws -> Bool {
        guard !rows.isEmpty else { return true }
        // A row is queued by its commit, and again if its text changes, so this read needs no commit.
        var context = ReadContext()
        context.skipsOpenTransaction = true
        let found = try await service.read(context, in: nil) { (reader) throws(StoreError) in
            var found = [EmbeddedRow]()
            for row in rows {
                if let embedded = try reader.embeddedRow(row) { found.append(embedded) }
            }
            return found
        }
        let tag = embedding.model.tag
        let pace = Self.pace(of: embedding)
        let portions = Self.batches(of: found, size: pace.batchSize)
        var left = Set(found.map(\.row))
        for start in stride(from: 0, to: portions.count, by: pace.concurrency) {
            try Task.checkCancellation()
            let computed = await withTaskGroup(of: [Computed].self) { group in
                for portion in portions[start...].prefix(pace.concurrency) {
                    group.addTask { await Self.compute(portion, by: embedding, threads) }
                }
                return await group.reduce(into: [], +=)
            }
            for command in Self.commands(storing: computed, of: tag) {
                try await submit(command)
            }
            for one in computed {
                left.remove(one.row)
                let isRefused = one.vectors == RefusedText.marker
                progress.retries[tag, default: RefusalRetries()].record(one.row, isRefused: isRefused, at: .now)
            }
        }
        store.enqueueRowsWithoutVector(left.sorted(), of: tag)
        return left.isEmpty
    }

    private static func commands(storing computed: [Computed], of tag: String) -> [Command] {
        var memories = SetPassagesCommand(model: tag, items: [])
        var records = SetRecordPassagesCommand(model: tag, items: [])
        for one in computed {
            if let version = VectorRow.recordVersion(one.row) {
                records.items.append(.init(version: version, vectors: one.vectors))
            } else {
                memories.items.append(.init(id: one.id, text: TextDigest(one.text), vectors: one.vectors))
            }
        }
        return (memories.items.isEmpty ? [] : [.setPassages(memories)])
            + (records.items.isEmpty ? [] : [.setRecordPassages(records)])
    }

    /// Splits memories into batches, keeping all passages of one memory in the same batch.
    private static func batches(of memories: [EmbeddedRow], size batchSize: Int) -> [[EmbeddedRow]] {
        var portions = [[EmbeddedRow]]()
        var count = batchSize
        for memory in memories {
            if count + memory.texts.count > batchSize {
                portions.append([])
                count = 0
            }
            portions[portions.count - 1].append(memory)
            count += memory.texts.count
        }
        return portions
    }

    private struct Computed {
        var row: Int64
        var id: String
        /// The memory's whole text.
        var text: String
        var vectors: [[Float]]
    }

    /// - Returns: Nothing if the model's endpoint failed.
    private static func compute(
        _ memories: [EmbeddedRow], by embedding: EmbeddingService, _ threads: NIOThreadPool
    ) async -> [Computed] {
        guard var rest = await embedding.compute(memories.flatMap(\.texts), on: threads)?[...] else { return [] }
        return memories.map { memory in
            defer { rest = rest.dropFirst(memory.texts.count) }
            let found = rest.prefix(memory.texts.count).compactMap(\.self)
            let vectors = found.count == memory.texts.count ? found : RefusedText.marker
            return Computed(row: memory.row, id: memory.id, text: memory.wholeText, vectors: vectors)
        }
    }

    // MARK: Model changes

    private func finish(_ tag: String, _ status: ModelState, _ progress: inout Progress) async throws {
        let since = progress.complete.flatMap { $0.tag == tag ? $0.since : nil } ?? .now
        progress.complete = (tag, since)
        let isLoading = members().map { status.nodes[$0] ?? ModelState.Node() }.contains {
            (status.external(tag) != nil || $0.files.contains(tag)) && !$0.loaded.contains(tag)
        }
        guard !isLoading || ContinuousClock.now >= since + Self.loadTimeout else { return }
        try await submit(.model(.step(.finish(model: tag))))
        progress.complete = nil
    }

    /// Proposes one step of dropping the vectors of unused models, then sleeps equally long to leave time for other
    /// writes.
    /// - Returns: whether there was something to drop.
    private func dropUnused(_ progress: inout Progress) async throws -> Bool {
        let status = store.modelState()
        let ofMembers = status.current == nil ? members().flatMap { status.nodes[$0]?.loaded ?? [] } : []
        let kept = Set(models.wantedTags(status) + ofMembers)
        guard kept != progress.keptTags else { return false }
        let begin = ContinuousClock.now
        let step = try await service.read { (reader) throws(StoreError) in try reader.dropStep(keeping: kept) }
        progress.keptTags = step == nil ? kept : nil
        guard let step else { return false }
        try await submit(.model(.step(step)))
        try await Task.sleep(for: ContinuousClock.now - begin)
        return true
    }

    private func submit(_ command: Command) async throws {
        _ = try await service.submit(
            CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: command), timeoutMilliseconds: 10_000)
    }
}
