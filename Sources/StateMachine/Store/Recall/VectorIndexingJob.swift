import Glibc
import Synchronization
import VectorIndex

/// The background thread that maintains the vector indexes. It moves new vectors to their file, links them into the HNSW
/// graph once a search wants it, rebuilds an index after many removals, and saves the index file for the next start.
///
/// The thread must never block apply or reads. Only `stop` waits for it.
final class VectorIndexingJob: @unchecked Sendable {
    // Sendable: `thread` is written by `start` and read by `stop`, which the owner calls once each, in that order. Only
    // the job's thread uses `compactNotBefore`. The rest is synchronized internally or immutable.

    struct Options: Hashable, Sendable {
        /// The number of vectors linked per step, before the thread checks for other work.
        var linkBatch = 64
        /// The index is saved once `saveChangesMin` vectors have changed, or the fraction `saveChangesShare` of all
        /// vectors if that is more. A growing index thus rewrites each vector only a few times.
        var saveChangesMin = 4_096
        var saveChangesShare = 0.1
        /// The lower threshold for saving at shutdown. Relinking a vector at the next start takes half a millisecond.
        var saveAtEndMin = 256
        /// The delay before a failed save or rebuild is retried.
        var retrySeconds = 60
        /// The disk space that must remain free after saving, because the log and the database take priority.
        var freeBytesMin = 512 << 20
    }

    private let options: Options
    let signal = ThreadSignal()
    /// Notified after each step of the work.
    let progress = ThreadSignal()
    private let current: Mutex<RecallIndex?>
    private let lastWarning = Mutex<String?>(nil)
    private let mayVerify = Atomic(false)
    private var thread: pthread_t?
    /// When a failed write may be repeated, by the path of the index file.
    private let nextWrites = Mutex<[String: ContinuousClock.Instant]>([:])
    private var compactNotBefore = ContinuousClock.now

    private let growth: DatabaseGrowth?

    init(options: Options = Options(), growth: DatabaseGrowth? = nil) {
        self.growth = growth
        self.options = options
        current = Mutex(nil)
    }

    /// Sets the recall index that the job maintains from now on.
    func serve(_ index: RecallIndex) {
        current.withLock { $0 = index }
        signal.notify()
    }

    /// Lets the job read the files of the vectors once. A start verifies only their ends.
    func allowVerification() {
        if !mayVerify.exchange(true, ordering: .releasing) { signal.notify() }
    }

    /// Returns and clears the most recent warning.
    func takeWarning() -> String? {
        lastWarning.withLock { trouble in
            defer { trouble = nil }
            return trouble
        }
    }

    func start() throws(StoreError) {
        let argument = Unmanaged.passRetained(self).toOpaque()
        var created = pthread_t()
        let code = pthread_create(&created, nil, { VectorIndexingJob.main($0) }, argument)
        guard code == 0 else {
            Unmanaged<VectorIndexingJob>.fromOpaque(argument).release()
            throw PosixStoreFiles.failure("start the vector indexing thread", code)
        }
        thread = created
    }

    /// Stops and joins the thread, which first saves any index that has enough unsaved changes.
    func stop() {
        signal.end()
        if let thread { pthread_join(thread, nil) }
        thread = nil
    }

    private static func main(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        guard let argument else { return nil }
        let job = Unmanaged<VectorIndexingJob>.fromOpaque(argument).takeRetainedValue()
        // On Linux this lowers the priority of the calling thread only, so that requests take precedence when cores are
        // scarce.
        if setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10) != 0 {
            job.recordWarning("cannot lower the priority of the vector indexing thread")
        }
        job.run()
        return nil
    }

    private func run() {
        var hasVerified = false
        while !signal.hasEnded {
            let seen = signal.count
            if !hasVerified, mayVerify.load(ordering: .acquiring), let recall = current.withLock({ $0 }) {
                for index in recall.vectorIndexes { index.verifyVectors { signal.hasEnded } }
                hasVerified = true
            }
            let isBusy = work()
            progress.notify()
            if !isBusy { signal.wait(beyond: seen) }
        }
        if let recall = current.withLock({ $0 }) {
            for index in recall.vectorIndexes { save(recall, index) { $0.unsavedCount >= options.saveAtEndMin } }
        }
        progress.end()
    }

    /// Runs one step for each index.
    /// - Returns: whether more work may be ready immediately.
    private func work() -> Bool {
        guard let recall = current.withLock({ $0 }) else { return false }
        return recall.vectorIndexes.map { work(recall, $0) }.contains(true)
    }

    private func work(_ recall: RecallIndex, _ index: VectorIndex) -> Bool {
        index.onGraphWanted { [signal] in signal.notify() }
        if let path = recall.path(of: index) { storeVectors(of: index, beside: path) }
        var linkedCount = 0
        do throws(VectorIndexError) {
            try index.clearDiscardedSlots()
            // The rebuild does not wait for an idle period, because there may never be one.
            if index.needsRebuild, ContinuousClock.now >= compactNotBefore {
                // If the rebuild fails, keep linking into the current index until the retry is due.
                compactNotBefore = .now + .seconds(options.retrySeconds)
                let isDone = try compact(recall, index)
                compactNotBefore = .now
                return isDone
            }
            linkedCount = try link(recall, index)
        } catch {
            // Searches still find unlinked vectors, by scanning them.
            recordWarning(error.description)
            return false
        }
        if index.linkBacklog <= options.linkBatch {
            save(recall, index) { kept in
                let share = Double(kept.vectors.slots.passageCount) * options.saveChangesShare
                return kept.unsavedCount >= max(options.saveChangesMin, Int(share))
            }
        }
        return linkedCount > 0
    }

    /// Links one batch and returns its size.
    private func link(_ recall: RecallIndex, _ index: VectorIndex) throws(VectorIndexError) -> Int {
        let backlog = index.linkBacklog
        guard backlog > 0 else { return 0 }
        // The file may have these vectors already, but it lacks their links.
        recall.state.withLock { state in
            guard let position = state.modelIndex(holding: index) else { return }
            state.models[position].unsavedCount = max(state.models[position].unsavedCount, backlog)
        }
        return try index.linkNext(options.linkBatch)
    }

    private func compact(_ recall: RecallIndex, _ index: VectorIndex) throws(VectorIndexError) -> Bool {
        var temporary = recall.path(of: index).map { $0 + ".new" }
        if let path = temporary, !hasDiskSpace(index.unstoredBytes(beside: path) + index.memory.total, path) {
            // The copy's vectors then stay in memory, so it waits until it frees as many as it needs.
            guard index.memory.vectors >= index.liveCount * index.parameters.dimension * 4 else {
                throw .system("its compaction waits for disk space")
            }
            temporary = nil
        }
        let rebuild = try index.rebuilt(temporaryPath: temporary) { signal.hasEnded }
        guard let rebuild else { return false }
        var slots = SlotTable()
        for (slot, key) in rebuild.index.keysBySlot() { slots.set(PassageKey(key), slot) }
        try recall.state.withLock { (state) throws(VectorIndexError) in
            // A snapshot was installed, or the node no longer uses this model.
            guard let position = state.modelIndex(holding: index) else { return }
            let finished = try rebuild.finish()
            for key in finished.removed { slots.set(PassageKey(key), nil) }
            for (slot, key) in finished.index.keysBySlot(from: finished.firstNewSlot) {
                slots.set(PassageKey(key), slot)
            }
            state.models[position].vectors.move(to: finished.index, slots: slots)
            state.models[position].unsavedCount += finished.index.slotCount
        }
        // The saved index stops matching the file of the vectors once that is replaced, so both are written together.
        save(recall, rebuild.index) { _ in true }
        return true
    }

    private func save(_ recall: RecallIndex, _ index: VectorIndex, if isWorthIt: (ModelVectors) -> Bool) {
        let path = recall.state.withLock { state -> String? in
            guard let position = state.modelIndex(holding: index), state.models[position].loadedRow == nil
            else { return nil }
            return isWorthIt(state.models[position]) ? state.models[position].path : nil
        }
        guard let path, mayWrite(index.memory.total - index.memory.vectors + index.unstoredBytes(beside: path), path)
        else { return }
        let taken = recall.state.withLock { state -> (capture: VectorIndexCapture, changes: Int)? in
            guard let position = state.modelIndex(holding: index), state.models[position].path == path else {
                return nil
            }
            let changes = exchange(&state.models[position].unsavedCount, with: 0)
            return (index.capture(coveredIndex: state.appliedIndex), changes)
        }
        guard let taken else { return }
        do throws(VectorIndexError) {
            try taken.capture.write(to: path)
        } catch {
            // A failed save only slows down the next start. The first new vector after the delay triggers a retry.
            postponeWrites(to: path, error.description)
            recall.state.withLock { state in
                if let position = state.modelIndex(holding: index) {
                    state.models[position].unsavedCount += taken.changes
                }
            }
        }
    }

    /// Moves an index's vectors out of memory, if there are enough of them. After a failure they stay there. Thread-safe.
    func storeVectors(of index: VectorIndex, beside path: String) {
        guard index.shouldStoreVectors(beside: path), !isPostponed(path) else { return }
        do {
            guard mayWrite(index.unstoredBytes(beside: path), path) else {
                return try index.overwriteDiscardedVectors(unlessBeside: path)
            }
            try index.storeVectors(beside: path)
        } catch {
            postponeWrites(to: path, error.description)
        }
    }

    private func isPostponed(_ path: String) -> Bool { nextWrites.withLock { $0[path].map { $0 > .now } ?? false } }

    private func mayWrite(_ bytes: Int, _ path: String) -> Bool {
        if isPostponed(path) { return false }
        if hasDiskSpace(bytes, path) { return true }
        postponeWrites(
            to: path,
            """
            cannot save the vector index to \(path): it needs \(bytes + options.freeBytesMin) bytes of free disk space, \
            including a reserve of \(options.freeBytesMin >> 20) MiB. New vectors stay in memory
            """)
        return false
    }

    private func hasDiskSpace(_ bytes: Int, _ path: String) -> Bool {
        var status = statvfs()
        guard statvfs(StoreDirectory.parent(of: path), &status) == 0 else { return true }
        let freeBytes = Double(status.f_bavail) * Double(status.f_frsize) - Double(growth?.pendingBytes ?? 0)
        return freeBytes >= Double(bytes) + Double(options.freeBytesMin)
    }

    private func postponeWrites(to path: String, _ reason: String) {
        recordWarning(reason)
        nextWrites.withLock { $0[path] = .now + .seconds(options.retrySeconds) }
    }

    private func recordWarning(_ text: String) { lastWarning.withLock { $0 = text } }
}

extension RecallIndex {
    var vectorIndexes: [VectorIndex] { state.withLock { $0.models.map(\.vectors.index) } }

    fileprivate func path(of index: VectorIndex) -> String? {
        state.withLock { state in state.modelIndex(holding: index).flatMap { state.models[$0].path } }
    }
}

extension RecallIndex.State {
    fileprivate func modelIndex(holding index: VectorIndex) -> Int? { models.firstIndex { $0.vectors.index === index } }
}
