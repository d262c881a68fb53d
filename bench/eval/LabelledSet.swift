import JSON

/// The retrieval difficulty that a query tests. Scores are reported separately for each kind.
enum QueryKind: String, Sendable, CaseIterable {
    case lexical
    case paraphrase
    case exactTokens = "exact-tokens"
    case nearDuplicate = "near-duplicate"
    case temporal
    case multiEvidence = "multi-evidence"
    case wordy
    case context
    case inflected
    case typos
    /// Queries in languages other than English, run against the whole store.
    case languages
    /// The `talk` kinds are queries about a conversation. In order, they ask for a fact in the turn's own words, a
    /// paraphrased fact, the date of an event, facts from several sessions, an inference, and an event at a given time.
    case talkDirect = "talk-direct"
    case talkFact = "talk-fact"
    case talkWhen = "talk-when"
    case talkSeveral = "talk-several"
    case talkOpen = "talk-open"
    case talkDated = "talk-dated"
    /// Queries with a relative time, such as "yesterday" or "last month".
    case recent
    /// Queries for a fact that was corrected. Only its current statement is relevant.
    case correctedOnce = "corrected-once"
    case correctedSeveral = "corrected-several"
    /// The relevant passage is at the end of a long memory.
    case longEnding = "long-ending"
    /// This kind and the next are the monolingual and cross-language queries of the multilingual set.
    case oneLanguage = "one-language"
    case twoLanguages = "two-languages"

    var isAboutConversation: Bool { rawValue.hasPrefix("talk-") }
}

/// A memory of the set, with the fields that are imported into the node.
struct EvalMemory: Sendable {
    var id: String
    var namespace: String
    var title: String
    var content: String
    var tags: [String]
    var tier: String
    var priority: Int
    /// The confidence as an integer percentage, so that floating-point rounding cannot change the serialization.
    var confidencePercent: Int
    var source: String
    var accessCount: Int
    /// Seconds since 1970.
    var createdAt: Int
    var updatedAt: Int
    var metadata: JSONObject

    var json: JSONObject {
        var object = JSONObject()
        object["id"] = .string(id)
        object["namespace"] = .string(namespace)
        object["title"] = .string(title)
        object["content"] = .string(content)
        object["tags"] = .array(tags.map { .string($0) })
        object["tier"] = .string(tier)
        object["priority"] = .integer(Int64(priority))
        object["confidence"] = .double(Double(confidencePercent) / 100)
        object["source"] = .string(source)
        object["access_count"] = .integer(Int64(accessCount))
        object["created_at"] = .string(CalendarTime.timestamp(createdAt))
        object["updated_at"] = .string(CalendarTime.timestamp(updatedAt))
        if accessCount > 0 { object["last_accessed_at"] = .string(CalendarTime.timestamp(updatedAt)) }
        object["metadata"] = .object(metadata)
        return object
    }

    /// The text that a full-text index covers: title, content and tags.
    var searchableText: String { ([title, content] + tags).joined(separator: " ") }
}

extension EvalMemory {
    /// Creates a memory with default values for all other fields.
    /// - Parameter second: The creation time, in seconds since 1970.
    init(id: String, in namespace: String, title: String, content: String, at second: Int) {
        self.init(
            id: id, namespace: namespace, title: title, content: content, tags: [], tier: "long", priority: 5,
            confidencePercent: 100, source: "user", accessCount: 0, createdAt: second, updatedAt: second,
            metadata: JSONObject())
    }
}

/// A query and its relevant memories.
struct EvalQuery: Sendable {
    var kind: QueryKind
    var text: String
    /// The namespace to search, or nil to search the whole store.
    var namespace: String?
    /// The ids of the relevant memories. There is at least one.
    var relevant: [String]
    /// In the multilingual set, the language or language pair under which the query is reported.
    var language: String?

    var json: JSONObject {
        var object = JSONObject()
        object["kind"] = .string(kind.rawValue)
        object["question"] = .string(text)
        if let namespace { object["namespace"] = .string(namespace) }
        if let language { object["language"] = .string(language) }
        object["evidence"] = .array(relevant.map { .string($0) })
        return object
    }
}

/// The labelled set: memories, queries, and the relevant memories of each query.
///
/// A set has a canonical serialization, from which its fingerprint is computed.
struct LabelledSet: Sendable {
    /// The memories, oldest first within each namespace.
    var memories: [EvalMemory]
    var queries: [EvalQuery]
    /// The `supersedes` links, by the ids of their memories.
    var corrections: [(new: String, old: String)] = []

    /// The canonical serialization: one JSON document per line, with the memories before the links and the queries.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        let links = corrections.map {
            JSONObject([("source_id", .string($0.new)), ("target_id", .string($0.old)), ("relation", "supersedes")])
        }
        for object in memories.map(\.json) + links + queries.map(\.json) {
            bytes.append(contentsOf: JSONValue.object(object).encoded())
            bytes.append(UInt8(ascii: "\n"))
        }
        return bytes
    }

    /// The FNV-1a hash of `bytes`, which identifies the set. It is not a cryptographic hash.
    var fingerprint: String {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in bytes {
            hash ^= UInt64(byte)
            hash = hash &* 0x0000_0100_0000_01b3
        }
        let digits = String(hash, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    mutating func append(_ other: LabelledSet) {
        memories += other.memories
        queries += other.queries
        corrections += other.corrections
    }

    func queries(of kind: QueryKind) -> [EvalQuery] { queries.filter { $0.kind == kind } }
}

/// UTC date arithmetic and formatting, implemented here so that the set does not depend on a library's version.
enum CalendarTime {
    static let secondsPerDay = 86_400

    /// Converts days since 1970-01-01 to a Gregorian date, using 400-year eras.
    static func date(day: Int) -> (year: Int, month: Int, day: Int) {
        let shifted = day + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        let dayOfEra = shifted - era * 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let shiftedMonth = (5 * dayOfYear + 2) / 153
        let month = shiftedMonth < 10 ? shiftedMonth + 3 : shiftedMonth - 9
        let year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
        return (year, month, dayOfYear - (153 * shiftedMonth + 2) / 5 + 1)
    }

    /// Formats an RFC 3339 timestamp with microseconds, in the server's format.
    static func timestamp(_ seconds: Int) -> String {
        let (year, month, day) = date(day: seconds / secondsPerDay)
        let rest = seconds % secondsPerDay
        let clock = [rest / 3600, rest / 60 % 60, rest % 60].map(twoDigits).joined(separator: ":")
        return "\(year)-\(twoDigits(month))-\(twoDigits(day))T\(clock).000000+00:00"
    }

    /// Formats a date such as `2026-04-12`.
    static func isoDate(_ seconds: Int) -> String { String(timestamp(seconds).prefix(10)) }

    /// Formats a month such as `April 2026`.
    static func monthName(_ seconds: Int) -> String {
        let (year, month, _) = date(day: seconds / secondsPerDay)
        return "\(Words.months[month - 1]) \(year)"
    }

    /// Formats a date such as `April 12, 2026` or `12 April 2026`.
    static func dayName(_ seconds: Int, monthFirst: Bool) -> String {
        let (year, month, day) = date(day: seconds / secondsPerDay)
        return monthFirst ? "\(Words.months[month - 1]) \(day), \(year)" : "\(day) \(monthName(seconds))"
    }

    static func twoDigits(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
