import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// Parsing of time expressions in queries and memories, including text that only resembles a time.
@Suite struct TimeConstraintTests {
    /// A Wednesday.
    private static let today = CalendarDate(year: 2026, month: 3, day: 11).number

    private static func text(_ day: Int) -> String {
        guard day != TimeConstraint.allDays.lowerBound, day != TimeConstraint.allDays.upperBound else { return "" }
        return String(Timestamp.text(Instant(seconds: Int64(day) * 86_400)).prefix(10))
    }

    private static func periods(_ question: String) -> [String] {
        guard case .within(let periods) = TimeConstraint(question, today: today) else { return [] }
        return periods.map { $0.count == 1 ? text($0.lowerBound) : "\(text($0.lowerBound))..\(text($0.upperBound))" }
    }

    private static let examples: [String: String] = [
        "yesterday": "2026-03-10", "LAST NIGHT": "2026-03-10", "the day before yesterday": "2026-03-09",
        "this morning": "2026-03-11", "tomorrow": "2026-03-12", "three days ago": "2026-03-08",
        "a few days ago": "2026-03-06..2026-03-09", "a couple of weeks ago": "2026-02-16..2026-03-01",
        "last week": "2026-03-02..2026-03-08", "last\u{A0}week": "2026-03-02..2026-03-08",
        "“last weekend”": "2026-03-07..2026-03-08", "in the past week": "2026-03-04..2026-03-11",
        "in the last 10 days": "2026-03-01..2026-03-11", "last month": "2026-02-01..2026-02-28",
        "4 months ago": "2025-11-01..2025-11-30", "last year": "2025-01-01..2025-12-31",
        "last Wednesday": "2026-03-04", "last Monday": "2026-03-09", "next Monday": "2026-03-16",
        "on Friday": "2026-03-06", "last March": "2025-03-01..2025-03-31", "last summer": "2025-06-01..2025-08-31",
        "in May 2023": "2023-05-01..2023-05-31", "in may, 2023": "2023-05-01..2023-05-31",
        "in May last year": "2025-05-01..2025-05-31", "in 2023": "2023-01-01..2023-12-31",
        "on 8 May, 2023": "2023-05-08", "on May 8th 2023": "2023-05-08", "on the 8th of May 2023": "2023-05-08",
        "on 2023-05-08": "2023-05-08", "at 2023-05-08T10:00:00Z": "2023-05-08", "on Feb 29, 2024": "2024-02-29",
        "in the winter of 2024": "2023-12-01..2024-02-29", "in mid-July 2023": "2023-07-10..2023-07-20",
        "in the last week of June 2023": "2023-06-22..2023-06-30", "before May 2023": "..2023-04-30",
        "since 2024": "2024-01-01..", "the week before 9 June 2023": "2023-06-02..2023-06-09",
        "between 28 December and 3 January 2023": "2022-12-28..2023-01-03",
        "between 3 and 9 May 2023": "2023-05-03..2023-05-09",
        "from the 3rd to the 9th of May 2023": "2023-05-03..2023-05-09",
        "between May 3 and 9, 2023": "2023-05-03..2023-05-09", "from May 3rd to 9th 2023": "2023-05-03..2023-05-09",
        "from 3 through 9 May 2023": "2023-05-03..2023-05-09", "3–9 May 2023": "2023-05-03..2023-05-09",
        "3-9 May 2023": "2023-05-03..2023-05-09", "from May 3 till 9 June 2023": "2023-05-03..2023-06-09",
        "between May and July 2023": "2023-05-01..2023-07-31",
        "from May to July 2023": "2023-05-01..2023-07-31", "since May": "2025-05-01..",
        "between 2020 and 2022": "2020-01-01..2022-12-31", "from 2020 to 2022": "2020-01-01..2022-12-31",
        "on 29.12.2023": "2023-12-29", "on 8.5.2023.": "2023-05-08", "on 12.29.2023": "2023-12-29",
        "on 2023.12.29": "2023-12-29", "on 29.12.23": "2023-12-29", "at 29.12.23, 14:05": "2023-12-29",
        "between 28.12.2023 and 03.01.2024": "2023-12-28..2024-01-03", "before 01.05.2023": "..2023-04-30",
    ]

    @Test func `common time expressions are parsed`() {
        for (time, days) in Self.examples { #expect(Self.periods("What did we ship \(time)?") == [days], "\(time)") }
    }

    @Test func `a month without a year matches that month in every year`() {
        let periods = Self.periods("Where was she in November?")
        #expect(periods.prefix(2) == ["2025-11-01..2025-11-30", "2024-11-01..2024-11-30"])
    }

    @Test(arguments: [
        "What did May say?", "Why did it say that 5 may fail?", "this may be wrong", "What was in INC-2026-04?",
        "Which port was 2023?", "What did Jan 3 times refuse?", "What was on 1/2/2026?", "What was on 2023-02-30?",
        "Who has a birthday in May?", "What do we do on Friday?", "When do we deploy?", "What do I do after work?",
        "What was the last day of the trip like?", "Which was the last week of the course?", "",
        "What was on 30.02.2023?", "What was on 13.13.2023?", "What was in 20.10.17?", "What was on 10.10.10.12?",
        "What was in v1.2.2023?", "What was in version 1.2.2023?", "What was in 2023.1.2?", "What was 1.2.2023.4?",
        String(repeating: "log line ", count: 50) + "yesterday",
    ])
    func `text that only resembles a time is not a time constraint`(question: String) {
        #expect(TimeConstraint(question, today: Self.today) == nil)
    }

    @Test func `today may mean nowadays only in the present tense`() {
        #expect(TimeConstraint.mayMeanNowadays("Which car do I own today?"))
        for question in ["What did I do today?", "lunch today", "What is due today or tomorrow?"] {
            #expect(!TimeConstraint.mayMeanNowadays(question), "\(question)")
        }
    }

    @Test func `queries relative to an event are distinguished from queries that ask when`() {
        #expect(TimeConstraint("When did Ana move?", today: 0) == .unknown)
        #expect(
            TimeConstraint("What did I drive before the move?", today: 0)
                == .relativeToEvent(event: "the move", isBefore: true))
        #expect(
            TimeConstraint("After Zoë’s wedding, who was ill?", today: 0)
                == .relativeToEvent(event: "Zoë’s wedding", isBefore: false)
        )
    }

    @Test func `relative times are resolved from both the creation day and a leading date`() {
        let times = MemoryTimes(title: "Ana", content: "[1:56 pm on 8 May, 2023] I went yesterday", created: Self.today)
        let seventh = CalendarDate(year: 2023, month: 5, day: 7).number
        #expect(times.fit([seventh...seventh]) == 1)
        #expect(times.fit([(Self.today - 1)...(Self.today - 1)]) == 1)
        #expect(times.fit([(seventh - 30)...(seventh - 30)]) == 0)
        let dotted = MemoryTimes(title: "Ana", content: "[08.05.2023, 13:56:04] I went yesterday", created: Self.today)
        #expect(dotted.fit([seventh...seventh]) == 1)
        #expect(MemoryTimes(title: "8 May 2023", content: "Nothing", created: Self.today).mentioned.isEmpty)
    }

    @Test func `random dates are parsed in every supported format`() {
        var random = SplitMix64(seed: 30)
        let names = "January February March April May June July August September October November December"
            .split(separator: " ")
        for _ in 0..<300 {
            let day = Int.random(in: -25_000...80_000, using: &random)
            let date = CalendarDate(number: day)
            let (iso, name) = (Self.text(day), names[date.month - 1])
            #expect(iso.split(separator: "-").compactMap { Int($0) } == [date.year, date.month, date.day])
            let forms = [iso, "\(date.day) \(name) \(date.year)", "\(name.prefix(3)). \(date.day), \(date.year)"]
            for form in forms + forms.map({ $0.uppercased() }) {
                #expect(Self.periods("what about (\(form))?") == [iso], "\(form)")
            }
        }
    }

    @Test func `random time words parse without a crash into ordered, in-bounds mentions`() {
        var random = SplitMix64(seed: 31)
        let words =
            Self.examples.keys.sorted().flatMap { $0.split(separator: " ").map(String.init) }
            + ["0", "31", "9999", "99999999999999999999", "years", "did", "after", "to", "from", "é", "日", "\u{2028}"]
        let gaps = [" ", " ", " ", " ", ", ", "-", "/", ""]
        for _ in 0..<2_000 {
            let text = (0..<Int.random(in: 1...9, using: &random)).map { _ in
                (words.randomElement(using: &random) ?? "") + (gaps.randomElement(using: &random) ?? "")
            }.joined()
            let today = Int.random(in: -719_000...2_900_000, using: &random)
            let reader = TimeParser(
                TimeToken.all(in: text, bytesMax: .random(in: 0...60, using: &random)), today: today)
            let ends = reader.mentions.flatMap { [$0.tokens.lowerBound, $0.tokens.upperBound] }
            #expect(ends == ends.sorted() && ends.last ?? 0 <= reader.tokens.count, "\(text)")
            guard case .within(let periods) = TimeConstraint(text, today: today) else { continue }
            #expect((0...1).contains(MemoryTimes(title: text, content: text, created: today).fit(periods)), "\(text)")
            _ = RowFilter(RecallQuery(context: text), now: "", directory: RowDirectory()).created(in: periods)
        }
    }
}
