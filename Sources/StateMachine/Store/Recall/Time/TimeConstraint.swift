/// The time that a query asks about.
///
/// docs/guide/recall.md lists the supported expressions, and docs/internals/ranking.md describes how memories are
/// scored against them.
enum TimeConstraint: Hashable {
    /// Any of these periods, in days since 1970.
    case within([ClosedRange<Int>])
    /// Before or after an event, as in *before the move*. The event's date must be looked up in the store.
    case relativeToEvent(event: String, isBefore: Bool)
    /// The query asks for a time, as in *When did …?* A memory that mentions a time is more likely to answer it.
    case unknown

    /// A longer query is treated as context, not as a question, so dates in it are ignored.
    static let questionBytesMax = 400
    /// The bounds used for open-ended periods: the years 1000 and 9999.
    static let allDays = -354_285...2_932_896
    /// How many past years an expression such as *in May* can refer to.
    private static let yearsBack = 10
    private static let pastWords: Set<String> = ["did", "was", "were", "had", "has", "happened", "said", "went"]
    private static let presentWords: Set<String> = ["do", "does", "am", "is", "are", "can", "must", "should"]

    /// - Parameter today: the current day, in days since 1970.
    /// - Returns: nil if the query does not refer to a time.
    init?(_ question: String, today: Int) {
        guard question.utf8.count <= Self.questionBytesMax else { return nil }
        let reader = TimeParser(TimeToken.all(in: question, bytesMax: Self.questionBytesMax), today: today)
        let isPast = reader.tokens.contains { Self.pastWords.contains($0.word) }
        // Present-tense questions such as *What do we do on Friday?* and *Who has a birthday in May?* do not ask what
        // was stored at that time.
        let isOnce = reader.tokens.contains { Self.pastWords.contains($0.word) && $0.word != "has" }
        let periods = Self.periods(reader, isPast: isOnce)
        if !periods.isEmpty {
            self = .within(periods)
        } else if isPast, Self.asksWhen(reader) {
            self = .unknown
        } else if isOnce, let event = Self.event(in: question, reader) {
            self = event
        } else {
            return nil
        }
    }

    /// Returns the lowercased tokens of the query's relative time expressions, such as *3*, *days* and *ago*.
    static func relativeWords(in question: String) -> Set<String> {
        let reader = TimeParser(TimeToken.all(in: question, bytesMax: questionBytesMax), today: 0)
        let tokens = reader.mentions.filter { $0.kind == .relative }.flatMap { reader.tokens[$0.tokens] }
        return Set(tokens.map { token in token.number.map { "\($0)" } ?? token.word })
    }

    /// Whether the query's only time expression is a *today* that may mean *nowadays*, as in *Which car do I own
    /// today?*
    static func mayMeanNowadays(_ question: String) -> Bool {
        let reader = TimeParser(TimeToken.all(in: question, bytesMax: questionBytesMax), today: 0)
        let words = Set(reader.tokens.map(\.word))
        return words.contains("today") && reader.mentions.count == 1 && words.isDisjoint(with: pastWords)
            && !words.isDisjoint(with: presentWords)
    }

    private static func periods(_ reader: TimeParser, isPast: Bool) -> [ClosedRange<Int>] {
        var periods: [ClosedRange<Int>] = []
        var rest = reader.mentions[...]
        while var mention = rest.popFirst() {
            var lead = mention.tokens.lowerBound - 1
            if reader[lead].word == "the" { lead -= 1 }
            var word = reader[lead].word
            if ["between", "from"].contains(word), let end = rest.first,
                TimeParser.spanWords.contains(reader[mention.tokens.upperBound].word)
            {
                // In *between 3 May and 9 June 2023*, the first date takes its year from the second.
                let again = TimeParser(reader.tokens, today: end.days.lowerBound - 90)
                let start = mention.kind == .yearly ? again.mention(at: mention.tokens.lowerBound) ?? mention : mention
                mention.days = min(start.days.lowerBound, end.days.lowerBound)...end.days.upperBound
                mention.kind = end.kind
                word = ""
                rest.removeFirst()
            }
            guard isPast || mention.kind == .absolute || mention.kind == .relative else { continue }
            // In the past tense, *since March* refers to the previous March, not the coming one.
            let isAhead = mention.kind == .yearly && mention.days.lowerBound > reader.today
            let edge = isAhead ? shifted(mention.days, years: -1) : mention.days
            if let side = side(word, of: edge, measure: reader[lead - 1]) {
                periods.append(side)
            } else if mention.kind == .yearly {
                periods += (0...yearsBack).map { shifted(mention.days, years: -$0) }
            } else {
                periods.append(mention.days)
            }
        }
        return periods
    }

    /// Returns the period before or after `days`, or nil if `word` is not *before*, *after*, *until* or *since*.
    /// - Parameter measure: the token before `word`, which can limit the period, as in *the week before 9 June*.
    private static func side(_ word: String, of days: ClosedRange<Int>, measure: TimeToken) -> ClosedRange<Int>? {
        let isShort = measure.weekday != nil || [.day, .week, .weekend].contains(measure.unit)
        let first = days.lowerBound
        let last = days.upperBound
        let reach = measure.word == "weeks" ? 28 : 7
        return switch word {
        case "before" where isShort: (first - reach)...first
        case "after" where isShort: last...(last + reach)
        case "before": min(allDays.lowerBound, first - 1)...(first - 1)
        case "until": min(allDays.lowerBound, last)...last
        case "after": (last + 1)...max(allDays.upperBound, last + 1)
        case "since": first...max(allDays.upperBound, first)
        default: nil
        }
    }

    private static func shifted(_ days: ClosedRange<Int>, years: Int) -> ClosedRange<Int> {
        let ends = [days.lowerBound, days.upperBound].map { number in
            var date = CalendarDate(number: number)
            date.year += years
            return date.number
        }
        return ends[0]...max(ends[0], ends[1])
    }

    private static func asksWhen(_ reader: TimeParser) -> Bool {
        let start = ["in", "on"].contains(reader[0].word) ? 1 : 0
        let first = reader[start].word
        let second = reader[start + 1].word
        return (first == "when" && pastWords.contains(second))
            || (["what", "which"].contains(first) && ["date", "day", "month", "year"].contains(second))
            || (first == "how" && second == "long" && reader[start + 2].word == "ago")
    }

    /// Extracts the event that follows *before*, *after* or *since*, up to the end of the clause.
    private static func event(in question: String, _ reader: TimeParser) -> TimeConstraint? {
        guard let position = reader.tokens.firstIndex(where: { ["before", "after", "since"].contains($0.word) })
        else { return nil }
        let clause = reader.tokens[(position + 1)...].prefix { !$0.followsStop }
        guard let first = clause.first, let last = clause.last else { return nil }
        let words = Array(question.utf8)[first.bytes.lowerBound..<last.bytes.upperBound]
        return .relativeToEvent(
            event: String(decoding: words, as: UTF8.self), isBefore: reader[position].word == "before")
    }
}

/// The dates associated with a memory: when it was written, and the dates that its text mentions.
struct MemoryTimes {
    /// The day of `created_at`, and any date in the text's heading, as in an imported diary or conversation.
    private(set) var written: [Int]
    private(set) var mentioned: [ClosedRange<Int>] = []

    /// Only this many leading bytes of the title and of the content are parsed.
    static let bytesMax = 2_048
    /// A date within this many leading tokens of the content is a heading, as in `[1:56 pm on 8 May 2023] Ana: …`.
    private static let headingTokens = 6
    /// People tend to write about events for about a week after they happen.
    static let daysLate = 7

    /// The memory that it takes, including its slot in a dictionary.
    var heapBytes: Int { 160 + 16 * mentioned.capacity }

    /// The times of a memory whose text is not read.
    init(created: Int) { written = [created] }

    /// - Parameter created: days since 1970.
    init(title: String, content: String, created: Int) {
        written = [created]
        let texts = [title, content].map { TimeToken.all(in: $0, bytesMax: Self.bytesMax) }
        var mentions = texts.map { TimeParser($0, today: created).mentions }
        for (text, reach) in [(0, Int.max), (1, Self.headingTokens)] {
            guard let first = mentions[text].first(where: { $0.kind == .absolute && $0.days.count == 1 }),
                first.tokens.lowerBound < reach
            else { continue }
            mentions[text].removeAll { $0 == first }
            if !written.contains(first.days.lowerBound) { written.append(first.days.lowerBound) }
        }
        mentioned = mentions.joined().map(\.days)
        for heading in written.dropFirst() {
            mentioned += TimeParser(texts[1], today: heading).mentions.filter { $0.kind != .absolute }.map(\.days)
        }
    }

    /// Returns how well the memory's dates match any of the periods, from 0 to 1.
    func fit(_ periods: [ClosedRange<Int>]) -> Double {
        var best = 0.0
        for period in periods {
            for day in written { best = max(best, Self.fit(writtenOn: day, period)) }
            for days in mentioned where days.overlaps(period) {
                // A short mentioned range such as *last week* may well mean the queried day. A long one such as *last
                // year* is weak evidence.
                let isMostlyInside = 2 * days.clamped(to: period).count >= days.count
                best = max(best, isMostlyInside ? 1 : days.count <= 7 ? 0.75 : days.count <= 31 ? 0.5 : 0)
            }
        }
        return best
    }

    /// Scores the day on which a memory was written. The day before the period gets half credit, because the writer's
    /// time zone may differ from UTC.
    private static func fit(writtenOn day: Int, _ period: ClosedRange<Int>) -> Double {
        if period.contains(day) { return 1 }
        if day < period.lowerBound { return day == period.lowerBound - 1 ? 0.5 : 0 }
        return 0.5 * max(0, 1 - Double(day - period.upperBound - 1) / Double(daysLate))
    }
}
