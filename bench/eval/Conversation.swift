/// A year of conversation between two friends, stored as one memory per turn, with queries about it.
///
/// Retrieval is hard for the same reasons as in real conversations. Dozens of turns share a topic and a name, and the
/// relevant turn often lacks the query's words or refers to its subject by a pronoun. The stories are fixed. The seed
/// decides who narrates each story, when, and which small talk surrounds it.
struct Conversation {
    /// Where a memory records the speaker and the date. It varies, as it does between applications.
    enum Layout: CaseIterable {
        case speakerInContent, speakerAndDateInTitle, speakerAndDateInContent
    }

    private struct Utterance {
        var speaker: Int
        var text: String
        /// The story number and the turn's label, if a query refers to this turn.
        var key: String?
        var daysBefore = 0
    }

    private static let sessions = 25
    private static let daysBetweenSessions = 13

    let stories: [Story]
    let chatter: Chatter
    let layout: Layout
    let namespace: String
    let timetable: Timetable
    private let names: [String]
    /// For each story, the index in `names` of its narrator.
    private let narrators: [Int]

    init(
        stories: [Story], chatter: Chatter, layout: Layout, names: [String], timetable: Timetable, _ draw: inout Sampler
    ) {
        self.stories = stories
        self.chatter = chatter
        self.layout = layout
        self.names = names
        self.timetable = timetable
        namespace = "talks/" + names.joined(separator: "-").lowercased()
        narrators = draw.shuffled(stories.indices.map { $0 % 2 })
    }

    func labelled(_ draw: inout Sampler) -> LabelledSet {
        var set = LabelledSet(memories: [], queries: [])
        var labelledTurns: [String: (id: String, second: Int)] = [:]
        for (session, scenes) in schedule(&draw).enumerated() {
            let day = timetable.endDay - (Self.sessions - session) * Self.daysBetweenSessions + draw.integer(0...8)
            var second = day * CalendarTime.secondsPerDay + draw.integer(8 * 3_600...20 * 3_600)
            for (turn, said) in sessionTurns(scenes, &draw).enumerated() {
                second += draw.integer(15...90)
                let (title, content) = formatted(said, session: session + 1, turn: turn + 1, second: second)
                let id = timetable.uuid(&draw)
                set.memories.append(EvalMemory(id: id, in: namespace, title: title, content: content, at: second))
                if let key = said.key {
                    labelledTurns[key] = (id, second - said.daysBefore * CalendarTime.secondsPerDay)
                }
            }
        }
        for (number, story) in stories.enumerated() {
            for query in story.queries {
                var text = insertingNarrator(query.text, story: number)
                let evidence = query.relevant.compactMap { labelledTurns["\(number) \($0)"] }
                for (label, event) in zip(query.relevant, evidence) {
                    let day = CalendarTime.dayName(event.second, monthFirst: draw.chance(0.5))
                    text = text.replacing("{on \(label)}", with: day)
                        .replacing("{in \(label)}", with: CalendarTime.monthName(event.second))
                }
                set.queries.append(
                    EvalQuery(kind: query.kind, text: text, namespace: namespace, relevant: evidence.map(\.id)))
            }
        }
        return set
    }

    /// Stores each scene at the end of one long memory that starts with unrelated small talk. Only the `talkDirect`
    /// queries are used, and they are reported as `longEnding`.
    func transcripts(_ draw: inout Sampler) -> LabelledSet {
        var set = LabelledSet(memories: [], queries: [])
        let home = "transcripts/" + names.joined(separator: "-").lowercased()
        var holders: [String: String] = [:]
        let scenes = stories.indices.flatMap { story in stories[story].scenes.indices.map { (story, $0) } }
        for (index, (story, scene)) in draw.shuffled(scenes).enumerated() {
            let others = draw.shuffled(stories.indices.filter { $0 != story }).prefix(3)
            let count = draw.integer(4...7)
            let turns = others.flatMap { remarks(on: $0, count: count, &draw) } + self.scene(scene, of: story)
            let content = turns.map { "\(names[$0.speaker]): \($0.text)" }.joined(separator: "\n")
            let second = (timetable.endDay - 3 * (scenes.count - index)) * CalendarTime.secondsPerDay
            let id = timetable.uuid(&draw)
            set.memories.append(EvalMemory(id: id, in: home, title: "Call \(index + 1)", content: content, at: second))
            for key in turns.compactMap(\.key) { holders[key] = id }
        }
        for (number, story) in stories.enumerated() {
            for query in story.queries where query.kind == .talkDirect {
                let ids = query.relevant.compactMap { holders["\(number) \($0)"] }
                let text = insertingNarrator(query.text, story: number)
                set.queries.append(EvalQuery(kind: .longEnding, text: text, namespace: home, relevant: ids))
            }
        }
        return set
    }

    /// Assigns scenes to sessions. The scenes of one story stay in order and are at least two sessions apart.
    private func schedule(_ draw: inout Sampler) -> [[(story: Int, scene: Int)]] {
        var sessions = [[(story: Int, scene: Int)]](repeating: [], count: Self.sessions)
        for (number, story) in stories.enumerated() {
            let stretch = Self.sessions / story.scenes.count
            for scene in story.scenes.indices {
                sessions[scene * stretch + draw.integer(0...max(0, stretch - 2))].append((number, scene))
            }
        }
        // A story's scenes avoid the last session of each stretch, which leaves some sessions for small talk.
        return sessions.map { draw.shuffled($0) }
    }

    private func sessionTurns(_ scenes: [(story: Int, scene: Int)], _ draw: inout Sampler) -> [Utterance] {
        let first = draw.integer(0...1)
        var turns = [Utterance(speaker: first, text: chatter.line("greetings", to: names[1 - first], &draw))]
        for (story, number) in scenes {
            turns += scene(number, of: story) + remarks(on: story, count: draw.integer(1...4), &draw)
        }
        for _ in 0..<2 {
            let story = draw.integer(0...(stories.count - 1))
            turns += remarks(on: story, count: draw.integer(1...3), &draw)
        }
        let last = 1 - (turns.last?.speaker ?? 0)
        return turns + [Utterance(speaker: last, text: chatter.line("farewells", to: names[1 - last], &draw))]
    }

    private func scene(_ scene: Int, of story: Int) -> [Utterance] {
        stories[story].scenes[scene].map { turn in
            Utterance(
                speaker: turn.isNarrator ? narrators[story] : 1 - narrators[story],
                text: insertingNarrator(turn.text, story: story),
                key: turn.label.map { "\(story) \($0)" }, daysBefore: turn.daysBefore)
        }
    }

    /// Generates `count` turns of small talk about a story. The speakers alternate, starting with the listener.
    private func remarks(on story: Int, count: Int, _ draw: inout Sampler) -> [Utterance] {
        (0..<count).map { turn in
            let isNarrator = turn % 2 == 1
            let speaker = isNarrator ? narrators[story] : 1 - narrators[story]
            let other = draw.any(of: stories)
            let text = chatter.remark(
                on: stories[story], beside: other, byNarrator: isNarrator, to: names[1 - speaker], &draw)
            return Utterance(speaker: speaker, text: text)
        }
    }

    private func insertingNarrator(_ text: String, story: Int) -> String {
        text.replacing("{A}", with: names[narrators[story]])
    }

    private func formatted(_ said: Utterance, session: Int, turn: Int, second: Int) -> (title: String, content: String)
    {
        let (name, day) = (names[said.speaker], CalendarTime.dayName(second, monthFirst: false))
        return switch layout {
        case .speakerInContent: ("Session \(session), turn \(turn)", "\(name): \(said.text)")
        case .speakerAndDateInTitle: ("\(name), \(day) (\(turn))", said.text)
        case .speakerAndDateInContent: ("S\(session)-\(turn)", "[\(day)] \(name): \(said.text)")
        }
    }
}

extension Conversation {
    /// Generates `count` conversations that cycle through the layouts, plus long transcripts of the first one.
    static func labelled(count: Int, _ timetable: Timetable, _ draw: inout Sampler) throws -> LabelledSet {
        let stories = draw.split.part(of: try TextSection.all(in: "stories.txt").map(Story.init))
        let chatter = try Chatter()
        let names = draw.several(2 * count, of: Words.namesShe + Words.namesHe)
        let firstLayout = draw.integer(0...(Layout.allCases.count - 1))
        var set = LabelledSet(memories: [], queries: [])
        for number in 0..<count {
            let conversation = Conversation(
                stories: stories, chatter: chatter,
                layout: Layout.allCases[(firstLayout + number) % Layout.allCases.count],
                names: Array(names[(2 * number)...(2 * number + 1)]), timetable: timetable, &draw)
            set.append(conversation.labelled(&draw))
            if number == 0 { set.append(conversation.transcripts(&draw)) }
        }
        return set
    }
}
