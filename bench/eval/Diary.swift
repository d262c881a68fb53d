/// A diary of recurring events, with queries that differ only in a relative time such as "last week".
///
/// A node resolves "yesterday" against its own clock, so the diary ends today and changes from day to day.
struct Diary {
    private struct Habit {
        /// The memory's template. `{when}` becomes " yesterday" if the entry is written a day late, and is otherwise
        /// empty.
        var entry: String
        var values: [String]
        var query: String
    }

    private static let daily = [
        Habit(entry: "I had {value} for lunch{when}.", values: Words.foods, query: "What did I have for lunch"),
        Habit(entry: "Rang {value}{when} and we talked for ages.", values: Words.namesShe, query: "Who did I phone"),
    ]
    private static let weekly = [
        Habit(
            entry: "The lecture{when} was about {value}.", values: Words.subjects, query: "Which lecture did I hear"),
        Habit(entry: "Met {value} for a drink{when}.", values: Words.namesHe, query: "Who did I go out with"),
    ]
    private static let monthly = [
        Habit(
            entry: "Went to {value} on business{when}.", values: Words.cities, query: "Where was my business trip"),
        Habit(entry: "Gave the {value} a thorough clean{when}.", values: Words.rooms, query: "What did I clean"),
    ]
    private static let weekdays = ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"]
    private static let namespace = "diary"

    /// Days since 1970.
    private let today: Int
    private var draw: Sampler
    private var set = LabelledSet(memories: [], queries: [])

    static func labelled(today: Int, _ draw: Sampler) -> LabelledSet {
        var diary = Diary(today: today, draw: draw)
        diary.writeDays()
        diary.writeWeeks()
        diary.writeMonths()
        diary.set.memories.sort { ($0.createdAt, $0.id) < ($1.createdAt, $1.id) }
        return diary.set
    }

    /// Returns the day of the week, where 0 is Monday. 1 January 1970 was a Thursday.
    private static func weekday(_ day: Int) -> Int { (day + 3) % 7 }

    private mutating func writeDays() {
        for habit in Self.daily {
            for back in 1...60 {
                let name = Self.weekdays[Self.weekday(today - back)]
                let times: [String] =
                    switch back {
                    case 1: ["yesterday"]
                    case 2: ["the day before yesterday"]
                    case 3: ["three days ago", "on \(name)"]
                    case 4, 5: ["last \(name)"]
                    case 6, 10: ["\(back) days ago"]
                    default: []
                    }
                write(habit, on: today - back, askedAs: times)
            }
        }
    }

    private mutating func writeWeeks() {
        for habit in Self.weekly {
            for back in 1...40 {
                let day = today - Self.weekday(today) - 7 * back + draw.integer(1...5)
                let times = [1: ["last week"], 2: ["two weeks ago"], 3: ["3 weeks ago"]]
                write(habit, on: day, askedAs: times[back] ?? [])
            }
        }
    }

    private mutating func writeMonths() {
        for habit in Self.monthly {
            var first = today - CalendarTime.date(day: today).day + 1
            for back in 1...30 {
                first -= CalendarTime.date(day: first - 1).day
                let name = Words.months[CalendarTime.date(day: first).month - 1]
                let times = [1: ["last month"], 2: ["two months ago"], 4: ["last \(name)"]]
                let day = first + draw.integer(8...20)
                write(habit, on: day, askedAs: times[back] ?? [])
            }
        }
    }

    /// Adds an entry for `day`, and one query for each phrase in `times`. A third of the entries are written a day
    /// late.
    private mutating func write(_ habit: Habit, on day: Int, askedAs times: [String]) {
        let isLate = draw.chance(0.33)
        let content = habit.entry.replacing("{value}", with: draw.one(of: habit.values))
            .replacing("{when}", with: isLate ? " yesterday" : "")
        let second = (day + (isLate ? 1 : 0)) * CalendarTime.secondsPerDay + (isLate ? 0 : draw.integer(0...80_000))
        let id = Timetable(endDay: today).uuid(&draw)
        set.memories.append(
            EvalMemory(id: id, in: Self.namespace, title: "Entry \(id.prefix(8))", content: content, at: second))
        set.queries += times.map { time in
            EvalQuery(kind: .recent, text: "\(habit.query) \(time)?", namespace: Self.namespace, relevant: [id])
        }
    }
}
