/// One language of the multilingual set. `texts/languages.txt` has the same model-labelled memories and queries in
/// every language.
///
/// Five distractors contain each query's words, while the relevant memory has few or none, so only semantic retrieval
/// can find it. Each query runs against the memories in its own language. In addition, English queries run against
/// every other language, and the other languages' queries run against English.
struct Translation {
    private struct Item {
        var memory: String
        var query: String
        var topic: String
    }

    /// The number of leading items that form the development split. The rest are the held-out split.
    private static let developmentCount = 90

    private let code: String
    private var items: [Item] = []
    private var distractors: [String] = []
    private var namespace: String { "notes-\(code)" }

    private init(_ section: TextSection, _ split: WordSplit) throws {
        code = section.heading
        for line in section.lines {
            let fields = line.split(separator: " | ").map(String.init)
            if fields.count == 3 {
                items.append(Item(memory: fields[0], query: fields[1], topic: fields[2]))
            } else if line.contains("{topic}") {
                distractors.append(line)
            } else {
                throw EvalError("languages.txt has a line that is neither a memory nor a distractor: \(line)")
            }
        }
        if split == .development { items = Array(items.prefix(Self.developmentCount)) }
        if split == .heldOut { items = Array(items.dropFirst(Self.developmentCount)) }
    }

    static func labelled(_ timetable: Timetable, _ draw: inout Sampler) throws -> LabelledSet {
        let all = try TextSection.all(in: "languages.txt").map { [split = draw.split] in try Translation($0, split) }
        guard let english = all.first, all.allSatisfy({ $0.items.count == english.items.count }) else {
            throw EvalError("the languages of languages.txt do not have the same number of memories")
        }
        var set = LabelledSet(memories: [], queries: [])
        var ids: [String: [String]] = [:]
        for language in all {
            let (memories, answers) = language.memories(timetable, &draw)
            set.memories += memories
            ids[language.code] = answers
        }
        let others = all.dropFirst()
        let pairs = all.map { ($0, $0) } + others.map { ($0, english) } + others.map { (english, $0) }
        for (asking, stored) in pairs {
            let isSame = asking.code == stored.code
            set.queries += zip(asking.items, ids[stored.code] ?? []).map { item, id in
                EvalQuery(
                    kind: isSame ? .oneLanguage : .twoLanguages, text: item.query, namespace: stored.namespace,
                    relevant: [id], language: isSame ? asking.code : "\(asking.code) asks \(stored.code)")
            }
        }
        return set
    }

    /// Returns this language's memories and distractors in random order, and the id of each item's relevant memory.
    private func memories(_ timetable: Timetable, _ draw: inout Sampler) -> ([EvalMemory], answers: [String]) {
        let texts =
            items.map(\.memory)
            + items.flatMap { item in distractors.map { $0.replacing("{topic}", with: item.topic) } }
        let ids = texts.map { _ in timetable.uuid(&draw) }
        let start = (timetable.endDay - texts.count) * CalendarTime.secondsPerDay
        let memories = draw.shuffled(Array(texts.indices)).enumerated().map { index, number in
            EvalMemory(
                id: ids[number], in: namespace, title: "\(index + 1)", content: texts[number],
                at: start + index * CalendarTime.secondsPerDay)
        }
        return (memories, Array(ids.prefix(items.count)))
    }
}
