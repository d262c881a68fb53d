import Synchronization

/// Keeps in memory how many rows contain a word, which they are for some words, and the totals of all texts, exactly
/// as the full-text index has them.
///
/// Reads supply the numbers from their snapshots, and apply adjusts them for each batch before its commit. The edits
/// of recent batches are kept, to convert a number between a reader's log index and the latest one. A reader that they
/// do not reach asks the full-text index. Writes pay nothing until the first read.
final class TextStatistics: Sendable {
    private struct State {
        /// The word counts are valid at the last log index of this range. `recent` has every edit after its first.
        var indexes: ClosedRange<UInt64>
        var recent: [TextEdits] = []
        var recentBytes = 0
        var totals: TextTotals?
        var tracked = TrackedCounts()
        var postings = PostingLists()
        /// The counts of the rows through `loadedRow`.
        var tokens = TokenCounts()
        /// It is `.max` once all rows are loaded, and nil if the store has too many distinct tokens.
        var loadedRow: Int64? = 0
        /// The number of lookups since the last step of loading that a complete load would have spared.
        var misses = 0
        var wasPreloaded = false

        init(at index: UInt64) { indexes = index...index }

        func edits(after index: UInt64) -> ArraySlice<TextEdits> {
            recent[(recent.lastIndex { $0.index <= index }.map { $0 + 1 } ?? 0)...]
        }

        mutating func tally(_ words: [WordForms], step: Int, bytesMax: Int) {
            guard loadedRow != nil, !tokens.add(words, step: step, bytesMax: bytesMax) else { return }
            loadedRow = nil
            tokens = TokenCounts()
        }
    }
    /// A step of loading takes about as long as this many misses.
    private static let missesPerStep = 16

    private let state: Mutex<State>
    private let isUsed = Atomic(false)
    /// A read has loaded a step, and more rows remain.
    private let wantsLoader = Atomic(false)
    private let hasLoader = Atomic(false)
    private let bytesMax: Int
    private let postingBytesMax: Int
    private var recentBytesMax: Int { bytesMax / 4 }
    private var trackedBytesMax: Int { bytesMax / 4 }
    private var tokenBytesMax: Int { bytesMax / 2 }
    /// The amount of hashed text in one step of loading.
    var stepBytes: Int { bytesMax / 128 }

    init(at index: UInt64, bytesMax: Int, postingBytesMax: Int) {
        self.postingBytesMax = postingBytesMax
        state = Mutex(State(at: index))
        self.bytesMax = bytesMax
    }

    var heapBytes: Int {
        state.withLock { $0.recentBytes + $0.tracked.heapBytes + $0.tokens.heapBytes }
    }

    var postingBytes: Int { state.withLock { $0.postings.heapBytes } }

    /// Whether the count of every token is in memory.
    var isLoaded: Bool { state.withLock { $0.loadedRow == .max } }

    // MARK: the apply queue

    /// Returns a collector for the next batch, or nil while no read needs one.
    func beginBatch() -> TextEdits? { isUsed.load(ordering: .relaxed) ? TextEdits(bytesMax: recentBytesMax) : nil }

    /// Adjusts the numbers for the entries after `previous` through `index`. It forgets them all if edits are missing,
    /// or if the batch before was rolled back.
    func apply(_ batch: TextEdits?, after previous: UInt64, through index: UInt64) {
        state.withLock { state in
            guard var batch, batch.isComplete, state.indexes.upperBound == previous else {
                state = State(at: index)
                return
            }
            state.indexes = state.indexes.lowerBound...index
            guard !batch.edits.isEmpty else { return }
            state.totals?.add(batch.totals, times: 1)
            for edit in batch.edits {
                state.tracked.apply(edit)
                state.postings.apply(edit, bytesMax: postingBytesMax)
                guard edit.row <= state.loadedRow ?? 0 else { continue }
                state.tally(edit.text.words, step: edit.step, bytesMax: tokenBytesMax)
            }
            batch.index = index
            state.recent.append(batch)
            state.recentBytes += batch.heapBytes
            guard state.recentBytes > recentBytesMax else { return }
            var dropped = 0
            while dropped < state.recent.count - 1, state.recentBytes > recentBytesMax / 4 * 3 {
                state.recentBytes -= state.recent[dropped].heapBytes
                state.indexes = state.recent[dropped].index...index
                dropped += 1
            }
            state.recent.removeFirst(dropped)
        }
    }

    /// Drops the recent edits and the posting lists, which hold the hashes of removed texts.
    func removeEdits() {
        state.withLock { state in
            state.recent = []
            state.recentBytes = 0
            state.postings = PostingLists()
            state.indexes = state.indexes.upperBound...state.indexes.upperBound
        }
    }

    // MARK: reads

    /// Runs `body` under the lock, unless the numbers cannot be converted to those at `index`.
    private func withState<Result: Sendable>(at index: UInt64, _ body: (inout State) -> Result?) -> Result? {
        guard bytesMax > 0 else { return nil }
        isUsed.store(true, ordering: .relaxed)
        return state.withLock { $0.indexes.contains(index) ? body(&$0) : nil }
    }

    /// Returns the edits between the ends of two batches, or nil if they are not kept.
    func edits(after first: UInt64, through last: UInt64) -> [TextEdits]? {
        withState(at: first) { state in
            state.indexes.contains(last) ? state.edits(after: first).filter { $0.index <= last } : nil
        }
    }

    /// Returns the number of rows that contain one of the phrases at a log index.
    /// - Parameter count: computes that number if it is not in memory.
    func rows(
        with phrases: [TokenSequence.Phrase], at index: UInt64, _ count: () throws(StoreError) -> Int
    ) throws(StoreError) -> Int {
        let areTokens = phrases.allSatisfy { $0.count == 1 }
        let known = withState(at: index) { state -> Int? in
            let listed =
                areTokens && state.loadedRow == .max ? state.tokens.rows(withAnyOf: phrases.map { $0[0] }) : nil
            let latest = listed ?? state.tracked.rows(with: phrases)
            return latest.map { $0 - state.edits(after: index).change(inRowsWith: phrases) }
        }
        if let known { return known }
        let rows = try count()
        withState(at: index) { state -> Void? in
            if areTokens, phrases.count == 1 { state.misses += 1 }
            let latest = rows + state.edits(after: index).change(inRowsWith: phrases)
            return state.tracked.track(phrases, rows: latest, bytesMax: trackedBytesMax)
        }
        return rows
    }

    /// Returns the rows that contain a token at a log index.
    /// - Parameter read: computes them if they are not in memory.
    func postings(
        of token: Int, at index: UInt64, _ read: () throws(StoreError) -> PostingList
    ) throws(StoreError) -> PostingList {
        let known = withState(at: index) { state -> PostingList? in
            guard var list = state.postings[token] else { return nil }
            for edit in state.edits(after: index).flatMap(\.edits).reversed() {
                list.apply(edit, token: token, times: -1)
            }
            return list
        }
        if let known { return known }
        let list = try read()
        withState(at: index) { state -> Void? in
            var latest = list
            for edit in state.edits(after: index).flatMap(\.edits) { latest.apply(edit, token: token) }
            return state.postings.insert(latest, token: token, bytesMax: postingBytesMax)
        }
        return list
    }

    /// Returns the totals at a log index.
    /// - Parameter read: computes them if they are not in memory.
    func totals(at index: UInt64, _ read: () throws(StoreError) -> TextTotals) throws(StoreError) -> TextTotals {
        let known = withState(at: index) { state in
            state.totals.map { state.edits(after: index).adjusting($0, times: -1) }
        }
        if let known { return known }
        let totals = try read()
        withState(at: index) { $0.totals = $0.edits(after: index).adjusting(totals) }
        return totals
    }

    // MARK: loading

    /// Records that a read had to fetch many texts one by one.
    func recordMiss() { state.withLock { $0.misses += 1 } }

    /// Whether reads have missed often enough for the caller to load a step.
    func takeStep(at index: UInt64) -> Bool {
        let isDue = withState(at: index) { $0.misses >= Self.missesPerStep && exchange(&$0.misses, with: 0) > 0 }
        return isDue == true && !hasLoader.load(ordering: .relaxed)
    }

    /// Whether loading was started without a miss, since the numbers were last forgotten.
    var wasPreloaded: Bool { state.withLock { $0.wasPreloaded } }

    /// Returns false if that has happened already, or if a loader is still running.
    func beginPreload() -> Bool {
        !hasLoader.load(ordering: .relaxed) && !state.withLock { exchange(&$0.wasPreloaded, with: true) }
    }

    func requestLoader() { wantsLoader.store(true, ordering: .relaxed) }

    /// Whether the caller is to load the remaining steps, and then to call `endLoader`.
    func beginLoader() -> Bool {
        wantsLoader.exchange(false, ordering: .relaxed) && !hasLoader.exchange(true, ordering: .relaxed)
    }

    func endLoader() { hasLoader.store(false, ordering: .relaxed) }

    /// Adds some more rows to the table of all tokens.
    /// - Parameter read: returns the next texts after a row at `index`, and the last of their rows or else `.max`.
    /// - Returns: whether another step can follow.
    func loadStep(
        at index: UInt64, _ read: (_ after: Int64) throws(StoreError) -> (texts: [TokenSequence], last: Int64)
    ) throws(StoreError) -> Bool {
        guard let loaded: Int64 = withState(at: index, { $0.loadedRow }), loaded < .max else { return false }
        let (texts, last) = try read(loaded)
        let words = texts.flatMap(\.words)
        return withState(at: index) { state -> Bool? in
            guard state.loadedRow == loaded else { return false }
            state.loadedRow = last
            state.tally(words, step: 1, bytesMax: tokenBytesMax)
            for edit in state.edits(after: index).flatMap(\.edits) where edit.row > loaded && edit.row <= last {
                state.tally(edit.text.words, step: edit.step, bytesMax: tokenBytesMax)
            }
            // Most tracked groups are single tokens, which apply need not adjust twice.
            if state.loadedRow == .max { state.tracked = TrackedCounts() }
            return (state.loadedRow ?? .max) < .max
        } ?? false
    }
}
