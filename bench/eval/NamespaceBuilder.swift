// Collects the draft memories of one persona, and the queries about them.
//
// Consecutive turns form a group. Timestamps and ids are assigned later, when all drafts are known.

/// A memory that has no timestamp or id yet.
struct Draft: Sendable {
    var key: Int
    /// If nil, `Timetable` derives a title from the turn or the content.
    var title: String?
    var content: String
    var tag: String?
    /// Whether the speaker is the assistant. It matters only if the persona shows speaker prefixes.
    var isAssistant = false
}

/// Drafts that form consecutive turns of a conversation.
struct DraftGroup: Sendable {
    /// The group's time as a fraction of the simulated period, from 0 to 1.
    var position: Double
    /// An index into the persona's namespaces.
    var namespace: Int
    var drafts: [Draft]
}

/// A query that refers to its relevant memories by draft key, because they have no ids yet.
struct PendingQuery: Sendable {
    var kind: QueryKind
    /// The query text, which may still contain the placeholder `{monthOf}`.
    var text: String
    var namespace: String?
    var relevant: [Int]
    /// The keys of similar but non-relevant memories, which the label check compares with the relevant one.
    var distractors: [Int] = []
    /// The draft whose month replaces `{monthOf}`.
    var monthOf: Int?
    /// The key of the turn before the relevant memory, or of the event that determines which memory is relevant.
    var contextKey: Int?
    /// A token that must occur in both the query and the relevant memory.
    var token: String?
    /// The name or token that makes the query unambiguous in the whole store. No other persona may use it.
    var identifier: String?
    var personaNamespaces: [String] = []
}

struct NamespaceBuilder {
    let persona: Persona
    var draw: Sampler
    var groups: [DraftGroup] = []
    var queries: [PendingQuery] = []
    private var nextKey: Int
    private var contents: [Int: String] = [:]
    private var namespaceOf: [Int: Int] = [:]
    private var used: Set<String> = []
    /// The stems of all drafts added so far.
    private var usedStems: Set<String> = []

    /// - Parameter firstKey: The first draft key to assign. Keys are unique across the whole set.
    init(persona: Persona, draw: Sampler, firstKey: Int) {
        self.persona = persona
        self.draw = draw
        nextKey = firstKey
    }

    var endKey: Int { nextKey }

    /// Scales the count `base` by the persona's size factor, rounding up or down at random.
    mutating func scaled(_ base: Double) -> Int {
        let exact = base * persona.size
        return Int(exact) + (draw.chance(exact - Double(Int(exact))) ? 1 : 0)
    }

    /// Records `name` as used. Returns false if it was already used.
    mutating func markUsed(_ name: String) -> Bool { used.insert(name).inserted }

    func isUsed(_ name: String) -> Bool { used.contains(name) }

    /// Whether an earlier draft shares a stem with `words`, and so could also be relevant to a query about them.
    func isMentioned(_ words: String) -> Bool { !usedStems.isDisjoint(with: ContentWords.stems(words)) }

    // MARK: Drafts

    mutating func draft(_ content: String, title: String? = nil, tag: String? = nil) -> Draft {
        let draft = Draft(key: nextKey, title: title, content: Template.capitalized(content), tag: tag)
        nextKey += 1
        return draft
    }

    /// Adds `drafts` as consecutive turns. The time and the namespace are random unless they are given.
    mutating func addDrafts(_ drafts: [Draft], at position: Double? = nil, namespace: Int? = nil) {
        let index = namespace ?? draw.integer(0...(persona.namespaces.count - 1))
        for draft in drafts {
            contents[draft.key] = draft.content
            usedStems.formUnion(ContentWords.stems(draft.content))
            namespaceOf[draft.key] = index
        }
        groups.append(DraftGroup(position: position ?? draw.fraction(), namespace: index, drafts: drafts))
    }

    /// Returns `statement` unchanged, with a little filler text, or occasionally inside a long passage of small talk.
    mutating func withFiller(_ statement: String) -> String {
        let sentence = Template.capitalized(statement)
        if draw.chance(0.07) {
            var sentences = draw.several(draw.integer(1...3), of: Facts.asides) + smallTalk(draw.integer(3...6))
            sentences = draw.shuffled(sentences)
            sentences.insert(sentence, at: draw.integer(0...sentences.count))
            return sentences.joined(separator: " ")
        }
        switch draw.integer(0...9) {
        case 0, 1, 2: return sentence
        case 3: return "\(draw.one(of: Facts.notePrefixes)) \(sentence)"
        case 4: return "\(draw.one(of: Facts.asides)) \(sentence)"
        case 5, 6: return "\(sentence) \(draw.several(2, of: Facts.asides).joined(separator: " "))"
        default: return "\(sentence) \(draw.one(of: Facts.asides))"
        }
    }

    /// Generates sentences that are not relevant to any query.
    mutating func smallTalk(_ count: Int) -> [String] {
        let templates = persona.isProject ? SmallTalk.technical : SmallTalk.personal
        return draw.several(count, of: templates).map { template in
            var slots = Slots()
            return fill(template, &slots, voice: persona.style.statement)
        }
    }

    /// Randomly returns a title from `templates`, a neutral title, or nil.
    mutating func title(_ templates: [String], _ slots: inout Slots, voice: Voice) -> String? {
        switch draw.integer(0...9) {
        case 0, 1, 2, 3, 4:
            return Template.capitalized(
                Template.fill(draw.any(of: templates), voice: voice, slots: &slots, draw: &draw))
        case 5, 6: return draw.one(of: SmallTalk.titles)
        default: return nil
        }
    }

    mutating func fill(_ template: String, _ slots: inout Slots, voice: Voice) -> String {
        Template.fill(template, voice: voice, slots: &slots, draw: &draw)
    }

    // MARK: Services and queries

    /// Picks one of a project's services and fills the `service` and `place` slots for a statement and for its query.
    /// For a person, both results are empty.
    /// - Parameter named: Whether `place` includes the project's name.
    mutating func serviceSlots(named: Bool) -> (statement: Slots, question: Slots) {
        var statement = Slots()
        var question = Slots()
        guard persona.isProject else { return (statement, question) }
        let service = draw.any(of: persona.services)
        statement["service"] = service
        question["service"] = service
        let forms = [
            "the \(persona.name) \(service)", "\(persona.name)'s \(service)", "the \(service) of \(persona.name)",
        ]
        statement["place"] = named ? draw.any(of: forms) : "the \(service)"
        question["place"] = named ? draw.any(of: forms) : "the \(service)"
        return (statement, question)
    }

    /// Adds a query and chooses its scope. If it and its relevant memories contain a unique name or token, it searches
    /// the whole store with probability `global`. Otherwise it searches one namespace.
    mutating func addQuery(_ query: PendingQuery, global: Double = 0.65) {
        var query = query
        let identifiers = [query.token, persona.style.identifier].compactMap { $0 }
        let isUnique = identifiers.contains { identifier in
            query.text.range(ofText: identifier) != nil
                && query.relevant.allSatisfy { contents[$0]?.range(ofText: identifier) != nil }
        }
        query.identifier = query.token ?? persona.style.identifier
        if !isUnique || !draw.chance(global) {
            let home = query.relevant.first.flatMap { namespaceOf[$0] } ?? 0
            // A memory in a project's parent namespace is also visible from the child namespaces.
            let canDescend = home == 0 && persona.namespaces.count > 1
            let index = canDescend && draw.chance(0.5) ? draw.integer(1...(persona.namespaces.count - 1)) : home
            query.namespace = persona.namespaces[index]
        }
        query.personaNamespaces = persona.namespaces
        query.text = Template.capitalized(query.text)
        queries.append(query)
    }
}
