// The personas that memories are about: people who talk to an agent, and projects whose agents keep notes.
//
// Each persona is generated with a unique name, its own namespaces and a speech style.

/// The grammatical voices in which a persona's memories and queries are written.
struct SpeechStyle: Sendable {
    var statement: Voice
    var query: Voice
    /// The voice for queries that must share no word with the relevant memory, not even the persona's name.
    var anonymous: Voice
    /// A name that no other persona uses. A query that contains it can be run against the whole store.
    var identifier: String?
}

/// Where a memory records its conversation and turn number. It varies, as it does between real stores.
enum TurnMarking: Int, CaseIterable, Sendable {
    case title
    case tag
    case metadata
    case nothing
}

/// One person or project, with the attributes that are sampled once for it.
struct Persona: Sendable {
    var name: String
    var style: SpeechStyle
    /// A person has one namespace. A project has a parent namespace followed by its children.
    var namespaces: [String]
    var isProject: Bool
    /// A project's services, which fill the `{service}` and `{place}` slots. Empty for a person.
    var services: [String] = []
    var marking: TurnMarking
    /// Whether each memory's content starts with a speaker prefix, such as "User:".
    var showsSpeakers: Bool
    /// A factor between 0.6 and 1.4 that scales the number of memories generated for this persona.
    var size: Double
}

/// Generates personas with unique names.
struct PersonaGenerator: Sendable {
    private var usedNames: Set<String> = []
    private var usedFirstNames: Set<String> = []

    mutating func person(number: Int, _ draw: inout Sampler) -> Persona {
        let (first, last, their) = uniqueName(&draw)
        let name = "\(first) \(last)"
        let manner: SpeechStyle
        switch number % 10 {
        case 0, 4:
            manner = SpeechStyle(statement: .speaker, query: .speaker, anonymous: .speaker, identifier: nil)
        case 2:
            manner = SpeechStyle(statement: .user, query: .user, anonymous: .someone, identifier: nil)
        case 6:
            let voice = Voice.named(first, their: their)
            manner = SpeechStyle(statement: voice, query: voice, anonymous: .someone, identifier: nil)
        default:
            let voice = Voice.named(name, their: their)
            manner = SpeechStyle(statement: voice, query: voice, anonymous: .someone, identifier: name)
        }
        let slug = "\(first)-\(last)".lowercased()
        let namespace = draw.any(of: ["users/\(slug)", "assistant/\(slug)/diary", slug, "home/\(slug)", "chat-\(slug)"])
        return Persona(
            name: name, style: manner, namespaces: [namespace], isProject: false, marking: marking(&draw),
            showsSpeakers: draw.chance(0.3), size: size(&draw))
    }

    mutating func project(_ name: String, _ draw: inout Sampler) -> Persona {
        let company = draw.one(of: Words.companies).lowercased().replacing(" ", with: "-")
        let parent = "\(company)/\(name.lowercased())"
        let children = draw.several(2, of: ["api", "ops", "web", "data", "mobile"]).map { "\(parent)/\($0)" }
        let team = Voice(subject: "we", possessive: "our", object: "us", their: "our", number: .plural)
        let manner = SpeechStyle(statement: team, query: team, anonymous: team, identifier: name)
        return Persona(
            name: name, style: manner, namespaces: [parent] + children, isProject: true,
            services: draw.several(4, of: Words.services), marking: marking(&draw), showsSpeakers: draw.chance(0.2),
            size: size(&draw))
    }

    private func marking(_ draw: inout Sampler) -> TurnMarking { draw.any(of: TurnMarking.allCases) }

    /// Samples a size factor, so that some personas have more memories than others.
    private func size(_ draw: inout Sampler) -> Double { 0.6 + 0.8 * draw.fraction() }

    private mutating func uniqueName(_ draw: inout Sampler) -> (first: String, last: String, their: String) {
        while true {
            let kind = draw.integer(0...9)
            let (table, their) =
                kind < 5 ? (Words.namesShe, "her") : kind < 9 ? (Words.namesHe, "his") : (Words.namesThey, "their")
            let first = draw.one(of: table)
            let last = draw.one(of: Words.lastNames)
            // A few people share a first name, for realism, but full names are unique.
            guard !usedNames.contains("\(first) \(last)"), !usedFirstNames.contains(first) || draw.chance(0.2) else {
                continue
            }
            usedNames.insert("\(first) \(last)")
            usedFirstNames.insert(first)
            return (first, last, their)
        }
    }
}
