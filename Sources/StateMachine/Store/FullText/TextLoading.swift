import Dispatch

// The text caches are loaded in short steps once recalls miss them or the node is idle, so that neither a start nor a
// write waits.

extension StoreReader {
    /// Loads one step if reads have missed the caches often enough. That is all that a small store needs.
    func loadTextsIfMissed() throws(StoreError) {
        if index.statistics.takeStep(at: appliedIndex), try loadMoreTexts() { index.statistics.requestLoader() }
    }

    /// If reads scan rows, the texts of small namespaces are cached too. Fetching them later would read a page per row.
    /// - Returns: whether another step can follow.
    fileprivate func loadMoreTexts() throws(StoreError) -> Bool {
        try index.statistics.loadStep(at: appliedIndex) { (loaded) throws(StoreError) in
            let rows = try database.statement(
                "SELECT title, content, tags, row FROM memories WHERE row > ?1 ORDER BY row")
            defer { rows.reset() }
            try rows.bind(1, loaded)
            var texts = [TokenSequence]()
            var bytes = 0
            let wantsTexts = index.rowTexts.heapBytes > 0 || index.statistics.wasPreloaded
            let snapshot = wantsTexts && index.rowTexts.hasRoom ? snapshotRowCache : nil
            while try rows.step() {
                let text = TokenSequence(rows, segmenter)
                let row = rows.int64(3)
                if let snapshot, let packed = snapshot[row],
                    snapshot.directory.namespaces[packed.namespace].rows <= Reach.rowsMax
                {
                    index.rowTexts.insert(text, row: row, version: packed.version)
                }
                texts.append(text)
                bytes += max(text.heapBytes, text.textBytes)
                if bytes >= index.statistics.stepBytes { return (texts, row) }
            }
            return (texts, .max)
        }
    }
}

extension MemoryStore {
    private static let sampledRows = 256
    private static let commonWordsMax = 128

    /// Counts the words that a sample suggests are common. Call it before serving: counting one takes longer than a
    /// recall, so the first recalls would wait for each other until they are refused.
    public func countCommonWords() throws(StoreError) {
        let rowsMin = options.commonWordRowsMin
        let total = index.state.withLock { $0.directory.count }
        guard total >= rowsMin else { return }
        try readCommitted { (reader) throws(StoreError) in
            var occurrences: [String: Int] = [:]
            for step in 0..<Int64(Self.sampledRows) {
                let first = reader.allocatedRowCount * step / Int64(Self.sampledRows)
                let text = try reader.database.row(
                    "SELECT substr(content, 1, 2000) FROM memories WHERE row > ?1 ORDER BY row LIMIT 1",
                    [.integer(first)]
                ) { $0.text(0).lowercased() }
                let words = (text ?? "").split { !$0.isLetter && !$0.isNumber }
                for word in Set(words) { occurrences[String(word), default: 0] += 1 }
            }
            let common = occurrences.filter { $0.value * total >= rowsMin * Self.sampledRows }
            for (word, _) in common.sorted(by: { $0.value > $1.value }).prefix(Self.commonWordsMax) {
                _ = try reader.matchCount(of: [word])
            }
        }
    }

    /// Starts to load the empty caches of a large store, so that its next requests do not compete with that. A store
    /// without an embedding model may never be recalled from, and loaded caches add to the cost of each write.
    public func preloadCaches() {
        let index = self.index
        let isWorthwhile = index.state.withLock { $0.directory.count >= options.preloadRowsMin && !$0.models.isEmpty }
        guard options.loadsTextsInBackground, isWorthwhile, index.statistics.beginPreload() else { return }
        index.statistics.requestLoader()
        continueLoading(index.statistics)
        preloadSimilarTitles(isForced: true)
    }

    /// Runs the requested steps of loading on another thread.
    func continueLoading(_ statistics: TextStatistics) {
        guard options.loadsTextsInBackground, statistics.beginLoader() else { return }
        DispatchQueue.global().async { [self] in
            defer { statistics.endLoader() }
            do {
                while try readCommitted({ (reader) throws(StoreError) in try reader.loadMoreTexts() }) {}
            } catch {
                // Unless the store was closed, a recall repeats this step and reports its error.
            }
        }
    }
}
