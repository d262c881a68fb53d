/// The part of the default ranking that runs only for queries that refer to a time.
///
/// It adds candidates and score bonuses and never removes or penalizes a row. However, a row that matches a misparsed
/// time may overtake a weak correct result.
extension StoreReader {
    private enum TimeWeights {
        /// A memory that matches the time gets the constant bonus `flat`, plus the fraction `share` of its score. If
        /// the time is only inferred, it gets just the fraction.
        static let flat = 0.15
        static let share = 0.3
        /// Replaces `flat` if *today* may mean *nowadays*, so that today's unrelated memories do not outrank an older
        /// answer.
        static let flatOfNowadays = 0.03
    }
    private enum TimeBounds {
        /// The number of candidates taken from the period in each category: lexical, semantic and newest.
        static let pool = 40
        /// The number of top candidates whose text is parsed for dates.
        static let read = 100
        /// If a period has more days than this, being created in it is not enough to make a memory a candidate.
        static let selectiveDaysMax = 31
        /// Matches are not treated as one event if there are more than `eventRows` of them or they span more than
        /// `eventDays`.
        static let eventRows = 8
        static let eventDays = 31
        /// Rows with at least this fraction of the best BM25 score also count as mentions of the event.
        static let eventRankShare = 0.8
    }

    /// - Returns: nil if the query does not refer to a time, or its ranking ignores time.
    func timeConstraint(_ query: RecallQuery, now: String) -> TimeConstraint? {
        guard query.hasBonuses, let packed = SortableTime.pack(now) else { return nil }
        return TimeConstraint(
            query.context, today: SortableTime.day(of: packed, utcOffsetMinutes: query.utcOffsetMinutes))
    }

    /// Retrieves candidates among the rows created in the periods or shortly after. Without this step, they could be
    /// displaced by many equally good matches from other times.
    func candidates(
        createdIn periods: [ClosedRange<Int>], _ query: RecallQuery, _ view: RecallView, _ filter: RowFilter,
        terms: RecallTerms? = nil, downweighted: Set<String>
    ) throws(StoreError) -> [Int64: RecallCandidate] {
        let extended = periods.map { $0.lowerBound...($0.upperBound + MemoryTimes.daysLate) }
        let late = filter.created(in: extended, utcOffsetMinutes: query.utcOffsetMinutes)
        let exact = filter.created(in: periods, utcOffsetMinutes: query.utcOffsetMinutes)
        var newest: [Int64] = []
        view.eachPassing(late) { newest.append($0) }
        if newest.isEmpty { return [:] }
        newest.removeAll { view.directory.packed($0).map(exact.passes) != true }
        let isSelective = periods.allSatisfy { $0.count <= TimeBounds.selectiveDaysMax }
        var rows = isSelective ? Array(newest.sorted(by: >).prefix(TimeBounds.pool)) : []
        // Search the exact period separately, because rows from the following days could displace its rows.
        let filters = newest.count > TimeBounds.pool || !isSelective ? [exact, late] : [late]
        var pool: [Int64: RecallCandidate] = [:]
        for filter in filters {
            if let vector = query.vector {
                let nearest = try view.nearest(vector, count: TimeBounds.pool, filter)
                rows = nearest.filter { Double($0.cosine) > Weights.cosineMin }.map(\.row) + rows
            }
            let words = try wordScores(
                query, view, filter, wanted: TimeBounds.pool, rareOnesSuffice: true, near: rows, terms: terms,
                downweighted: downweighted)
            for row in rows + words.matches.keys {
                var candidate = pool[row] ?? RecallCandidate(row: row, score: 0)
                candidate.parts.textRank = words.matches[row]?.rank ?? candidate.parts.textRank
                pool[row] = candidate
            }
        }
        return pool
    }

    /// Adds the time bonus to each candidate's score and sorts them again.
    /// - Parameter ranked: the candidates, best first.
    func applyingTimeBonus(
        _ ranked: [RecallCandidate], by constraint: TimeConstraint, for query: RecallQuery, _ view: RecallView,
        _ filter: RowFilter
    ) throws(StoreError) -> [RecallCandidate] {
        let bonus: (MemoryTimes, _ score: Double) -> Double
        switch constraint {
        case .within(let periods):
            let flat = TimeConstraint.mayMeanNowadays(query.context) ? TimeWeights.flatOfNowadays : TimeWeights.flat
            bonus = { times, score in times.fit(periods) * (flat + TimeWeights.share * score) }
        case .relativeToEvent(let event, let isBefore):
            guard let days = try days(of: event, for: query, view, filter) else { return ranked }
            // The event's own days count as both before and after, because its causes and consequences are often
            // recorded with it.
            let isOnSide = { (day: Int) in isBefore ? day <= days.upperBound : day >= days.lowerBound }
            bonus = { times, score in isOnSide(times.written[0]) ? TimeWeights.share * score : 0 }
        case .unknown:
            bonus = { times, score in times.mentioned.isEmpty ? 0 : TimeWeights.share * score }
        }
        let snapshot = snapshotRowCache
        var weighed = ranked
        for (offset, candidate) in ranked.enumerated() {
            weighed[offset].parts.time = 0
            guard let created = view.day(of: candidate.row, for: query) else { continue }
            let parsed = offset < TimeBounds.read ? try times(of: candidate.row, created: created, in: snapshot) : nil
            let times = parsed ?? MemoryTimes(created: created)
            let time = bonus(times, candidate.score)
            weighed[offset].parts.isFromPeriod = bonus(times, 0) >= TimeWeights.flat
            weighed[offset].parts.time = time
            weighed[offset].score += time
        }
        return weighed.sorted(by: DefaultScoring.isBefore)
    }

    /// Returns nil if the row does not exist.
    /// - Parameter created: The row's day in the caller's time zone, from which its relative dates count.
    private func times(of row: Int64, created: Int, in snapshot: SnapshotRowCache?) throws(StoreError) -> MemoryTimes? {
        guard row <= allocatedRowCount else { return nil }
        let version = snapshot?[row]?.version
        if let version, let known = index.rowTexts.times(of: row, version: version), known.written[0] == created {
            return known
        }
        let sql = "SELECT title, substr(content, 1, \(MemoryTimes.bytesMax)) FROM memories WHERE row = ?1"
        let times = try database.row(sql, [.integer(row)]) {
            MemoryTimes(title: $0.text(0), content: $0.text(1), created: created)
        }
        if let times, let version { index.rowTexts.insert(times, row: row, version: version) }
        return times
    }

    /// Dates an event by the creation days of the rows that mention it. Returns nil unless those rows are few, match
    /// well and are close in time.
    private func days(
        of event: String, for query: RecallQuery, _ view: RecallView, _ filter: RowFilter
    ) throws(StoreError) -> ClosedRange<Int>? {
        if let basis { return basis.eventDays }
        return Self.days(ofEvent: try mentions(of: event, view, filter)) { view.day(of: $0, for: query) }
    }

    func mentions(of event: String, _ view: RecallView, _ filter: RowFilter) throws(StoreError) -> WordScores {
        try wordScores(
            RecallQuery(context: event, limit: 1), view, filter, wanted: TimeBounds.pool, rareOnesSuffice: true,
            near: [])
    }

    static func days(ofEvent words: WordScores, dayOfRow: (Int64) -> Int?) -> ClosedRange<Int>? {
        let best = words.bestRank
        let least = max(TimeBounds.eventRankShare * best, Weights.goodMatch * words.allTermsScore, Weights.rankMin)
        let days = words.matches.filter { $0.value.rank >= least }.compactMap { dayOfRow($0.key) }
        guard let first = days.min(), let last = days.max(), days.count <= TimeBounds.eventRows,
            last - first <= TimeBounds.eventDays
        else { return nil }
        return first...last
    }
}

extension RecallView {
    /// Returns the row's local creation day in days since 1970, or nil if `created_at` is not a timestamp.
    func day(of row: Int64, for query: RecallQuery) -> Int? {
        guard let created = directory.packed(row)?.created, created != RowDirectory.unknown else { return nil }
        return SortableTime.day(of: created, utcOffsetMinutes: query.utcOffsetMinutes)
    }
}
