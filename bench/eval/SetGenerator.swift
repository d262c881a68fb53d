/// Generates the labelled set: personas, several months of their memories, and queries with known relevant memories.
///
/// The result depends only on the seed, the split, the sizes and the end date.
struct SetGenerator {
    struct Sizes: Sendable {
        var memoriesMin = 8000
        var queriesPerKind = 80
        var conversations = 3
    }

    /// The generated set, the number of queries discarded for each reason, and the number of valid queries of each kind
    /// before sampling.
    struct Output {
        var set: LabelledSet
        var dropped: [String: Int]
        var candidates: [QueryKind: Int]
    }

    let seed: UInt64
    let split: WordSplit
    let sizes: Sizes
    let endDay: Int

    /// Generates the multilingual set, which is evaluated separately because it needs a different model.
    func multilingualSet() throws -> Output {
        var draw = Sampler(seed: seed, split: split)
        return Output(set: try Translation.labelled(Timetable(endDay: endDay), &draw), dropped: [:], candidates: [:])
    }

    func englishSet() throws -> Output {
        var draw = Sampler(seed: seed, split: split)
        let builders = populate(&draw)
        let timetable = Timetable(endDay: endDay)
        let entries = builders.flatMap { timetable.entries(of: $0, &draw) }
        let memories = Dictionary(uniqueKeysWithValues: entries.map { ($0.key, $0.memory) })
        let check = LabelCheck(
            memories: memories, identifiers: Set(builders.compactMap(\.persona.style.identifier)))
        var dropped: [String: Int] = [:]
        var valid: [PendingQuery] = []
        for var query in builders.flatMap(\.queries) {
            if let key = query.monthOf, let memory = memories[key] {
                let month = CalendarTime.monthName(memory.createdAt)
                query.text = query.text.replacing("{monthOf}", with: month)
            }
            if let problem = check.problem(query) {
                dropped["\(query.kind.rawValue): \(problem)", default: 0] += 1
            } else {
                valid.append(query)
            }
        }
        valid = withoutDuplicates(valid, &dropped)
        var candidates: [QueryKind: Int] = [:]
        for query in valid { candidates[query.kind, default: 0] += 1 }
        let chosen = QueryKind.allCases.flatMap { kind in
            draw.shuffled(valid.filter { $0.kind == kind }).prefix(sizes.queriesPerKind)
        }
        let ordered = entries.sorted { ($0.memory.createdAt, $0.key) < ($1.memory.createdAt, $1.key) }
        // These are generated after the main set, so that they do not change its random sequence.
        let languages = LanguageTexts.labelled(timetable, &draw)
        var set = LabelledSet(
            memories: ordered.map(\.memory) + languages.memories,
            queries: chosen.compactMap { resolved($0, memories) } + languages.queries)
        set.append(try Conversation.labelled(count: sizes.conversations, timetable, &draw))
        return Output(set: set, dropped: dropped, candidates: candidates)
    }

    /// Generates three people for every project, with their memories and queries, until there are enough memories.
    private func populate(_ draw: inout Sampler) -> [NamespaceBuilder] {
        var cast = PersonaGenerator()
        var builders: [NamespaceBuilder] = []
        var projects = draw.shuffled(split.part(of: Words.projects))
        var key = 0
        var people = 0
        var placed = 0
        while placed < sizes.memoriesMin {
            let member: Persona
            if builders.count % 4 == 3, let name = projects.popLast() {
                member = cast.project(name, &draw)
            } else {
                member = cast.person(number: people, &draw)
                people += 1
            }
            // Each persona has its own random stream, so that changes to its memories do not affect the next persona.
            let own = Sampler(seed: draw.random.next(), split: split)
            var builder = NamespaceBuilder(persona: member, draw: own, firstKey: key)
            builder.addFacts()
            builder.addDialogues()
            builder.addNearDuplicates()
            builder.addExactTokens()
            builder.addMultiMemoryTopics()
            builder.addTimelines()
            // These two check that no earlier memory mentions their words, so they run after all but the small talk.
            builder.addParaphrases()
            builder.addInflections()
            builder.addSmallTalk()
            key = builder.endKey
            placed += builder.groups.map(\.drafts.count).reduce(0, +)
            builders.append(builder)
        }
        return builders
    }

    /// Removes all queries whose text occurs more than once in the same scope, because their labels would conflict.
    private func withoutDuplicates(
        _ queries: [PendingQuery], _ dropped: inout [String: Int]
    ) -> [PendingQuery] {
        var counts: [String: Int] = [:]
        for query in queries { counts["\(query.namespace ?? "") \(query.text)", default: 0] += 1 }
        return queries.filter { query in
            guard counts["\(query.namespace ?? "") \(query.text)"] == 1 else {
                dropped["\(query.kind.rawValue): asked twice", default: 0] += 1
                return false
            }
            return true
        }
    }

    private func resolved(_ query: PendingQuery, _ memories: [Int: EvalMemory]) -> EvalQuery? {
        let ids = query.relevant.compactMap { memories[$0]?.id }
        guard ids.count == query.relevant.count else { return nil }
        return EvalQuery(kind: query.kind, text: query.text, namespace: query.namespace, relevant: ids)
    }
}
