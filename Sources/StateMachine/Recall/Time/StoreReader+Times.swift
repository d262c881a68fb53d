/// The part of the default ranking that only questions about time pay for.
///
/// Time adds candidates and adds to scores. It takes nothing away, but what fits a misread time may pass a weak answer.
extension StoreReader {
    private enum TimeWeights {
        /// What a memory that fits gets for that alone, and as a share of what it has from words and meaning.
        /// Where the time is only guessed at, it gets the share alone.
        static let flat = 0.15
        static let share = 0.3
        /// Replaces `flat` where *today* may mean *nowadays*, so that the day's other memories do not bury an old answer.
        static let flatOfNowadays = 0.03
    }
    private enum TimeBounds {
        /// Candidates from the period: by words, by meaning, and the newest.
        static let pool = 40
        /// The best candidates, whose texts are read for times.
        static let read = 100
        /// A period of more days says too little to make a memory a candidate by itself.
        static let daysTelling = 31
        /// What more rows tell of, or rows further apart, is not one event.
        static let eventRows = 8
        static let eventDays = 31
        /// Rows with this part of the best rank tell of the event as well.
        static let eventRankShare = 0.8
    }

    /// - Returns: nil if the query says nothing about time, or its ranking does not look at it.
    func askedTime(_ query: RecallQuery, now: String) -> AskedTime? {
        guard query.ranking == .default, let packed = SortableTime.pack(now) else { return nil }
        return AskedTime(query.context, today: CalendarDate(packed: packed).number)
    }

    /// Rows that were made in the periods or shortly after. Among many that match as well they would not be candidates.
    func candidates(
        madeIn periods: [ClosedRange<Int>], _ query: RecallQuery, _ view: RecallView, _ filter: RowFilter,
        faint: Set<String>
    ) throws(StoreError) -> [Int64: RecallCandidate] {
        let late = filter.made(in: periods.map { $0.lowerBound...($0.upperBound + MemoryTimes.daysLate) })
        let exact = filter.made(in: periods)
        var newest: [Int64] = []
        view.eachPassing(late) { newest.append($0) }
        if newest.isEmpty { return [:] }
        newest.removeAll { view.directory.packed($0).map(exact.passes) != true }
        let isTelling = periods.allSatisfy { $0.count <= TimeBounds.daysTelling }
        var rows = isTelling ? Array(newest.sorted(by: >).prefix(TimeBounds.pool)) : []
        // The days after may have so many rows that they crowd out those of the period itself.
        let filters = newest.count > TimeBounds.pool || !isTelling ? [exact, late] : [late]
        var pool: [Int64: RecallCandidate] = [:]
        for filter in filters {
            if let vector = query.vector {
                let nearest = try view.nearest(vector, count: TimeBounds.pool, filter)
                rows = nearest.filter { Double($0.cosine) > Weights.cosineMin }.map(\.row) + rows
            }
            let words = try wordScores(
                query, view, filter, wanted: TimeBounds.pool, rareOnesSuffice: true, near: rows, faint: faint)
            for row in rows + words.ranks.keys {
                var candidate = pool[row] ?? RecallCandidate(row: row, score: 0)
                candidate.parts.textRank = words.ranks[row] ?? candidate.parts.textRank
                pool[row] = candidate
            }
        }
        return pool
    }

    /// Adds what each has from its time, and orders them anew.
    /// - Parameter ranked: best first.
    func weighed(
        _ ranked: [RecallCandidate], by asked: AskedTime, in question: String, _ view: RecallView, _ filter: RowFilter
    ) throws(StoreError) -> [RecallCandidate] {
        let bonus: (MemoryTimes, _ score: Double) -> Double
        switch asked {
        case .within(let periods):
            let flat = AskedTime.mayMeanNowadays(question) ? TimeWeights.flatOfNowadays : TimeWeights.flat
            bonus = { times, score in times.fit(periods) * (flat + TimeWeights.share * score) }
        case .beside(let event, let isBefore):
            guard let days = try days(of: event, view, filter) else { return ranked }
            // The event's own days belong to both sides: what led to it or came of it is often told with it.
            let isOnSide = { (day: Int) in isBefore ? day <= days.upperBound : day >= days.lowerBound }
            bonus = { times, score in isOnSide(times.written[0]) ? TimeWeights.share * score : 0 }
        case .unknown:
            bonus = { times, score in times.mentioned.isEmpty ? 0 : TimeWeights.share * score }
        }
        let statement = try database.statement(
            "SELECT title, substr(content, 1, \(MemoryTimes.bytesMax)) FROM memories WHERE row = ?1")
        var weighed = ranked
        for (place, candidate) in ranked.enumerated() {
            weighed[place].parts.time = 0
            guard let created = view.day(of: candidate.row) else { continue }
            var title = ""
            var content = ""
            if place < TimeBounds.read {
                defer { statement.reset() }
                try statement.bind(1, candidate.row)
                if try statement.step() { (title, content) = (statement.text(0), statement.text(1)) }
            }
            let time = bonus(MemoryTimes(title: title, content: content, created: created), candidate.score)
            weighed[place].parts.time = time
            weighed[place].score += time
        }
        return weighed.sorted(by: DefaultScoring.isBefore)
    }

    /// When the rows were made that have the event's words; nil unless these are few, match well, and lie close together.
    private func days(
        of event: String, _ view: RecallView, _ filter: RowFilter
    ) throws(StoreError) -> ClosedRange<Int>? {
        let words = try wordScores(
            RecallQuery(context: event, limit: 1), view, filter, wanted: TimeBounds.pool, rareOnesSuffice: true,
            near: [])
        let best = words.ranks.values.max() ?? 0
        let least = max(TimeBounds.eventRankShare * best, Weights.goodMatch * words.everyWord, Weights.rankMin)
        let days = words.ranks.filter { $0.value >= least }.compactMap { view.day(of: $0.key) }
        guard let first = days.min(), let last = days.max(), days.count <= TimeBounds.eventRows,
            last - first <= TimeBounds.eventDays
        else { return nil }
        return first...last
    }
}

extension RecallView {
    /// Of `created_at`, since 1970; nil when that is no timestamp.
    fileprivate func day(of row: Int64) -> Int? {
        guard let created = directory.packed(row)?.created, created != RowDirectory.unknown else { return nil }
        return CalendarDate(packed: created).number
    }
}
