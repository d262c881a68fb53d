// Generates similar texts from a small vocabulary grouped by topic. Each text also contains one marker word.
//
// The marker must be unique, because the drill uses it to distinguish the memory that a recall must find from all
// others.

import Randomness

/// The title and content of a generated memory.
struct FreshnessText: Hashable, Sendable {
    var title: String
    var content: String
    /// The word in the content that appears in no other text.
    var marker: String

    /// The text that a node embeds for this memory. A query with this text has a cosine similarity of 1.
    var embeddedText: String { title + " " + content }
    var words: [String] { content.split(separator: " ").map(String.init) }
}

/// Generates one client's texts. The marker words contain the client's number, so no two clients produce the same text.
struct FreshnessTexts: Sendable {
    private enum Length {
        static let ofTopic = 7
        static let common = 4
        static let title = 2
    }
    /// The percentage of contents that repeat a recent one except for one word.
    private static let nearDuplicatePercent = 30
    private static let recentContentsMax = 8

    private let client: Int
    private var count = 0
    private var last: [[String]] = []

    init(client: Int) { self.client = client }

    mutating func next(_ random: inout SplitMix64) -> FreshnessText {
        let title = self.title(&random)
        let (content, mark) = self.content(&random)
        return FreshnessText(title: title, content: content, marker: mark)
    }

    mutating func title(_ random: inout SplitMix64) -> String {
        let topic = Self.topics[random.below(Self.topics.count)]
        let words = (0..<Length.title).map { _ in topic[random.below(topic.count)] }
        return (words + [nextMarker()]).joined(separator: " ")
    }

    mutating func content(_ random: inout SplitMix64) -> (content: String, mark: String) {
        var words = self.words(&random)
        last = Array((last + [words]).suffix(Self.recentContentsMax))
        let mark = nextMarker()
        words.insert(mark, at: random.below(words.count + 1))
        return (words.joined(separator: " "), mark)
    }

    private func words(_ random: inout SplitMix64) -> [String] {
        if !last.isEmpty, random.chance(Self.nearDuplicatePercent) {
            var words = last[random.below(last.count)]
            words[random.below(words.count)] = Self.common[random.below(Self.common.count)]
            return words
        }
        let topic = Self.topics[random.below(Self.topics.count)]
        var words = (0..<Length.ofTopic).map { _ in topic[random.below(topic.count)] }
        words += (0..<Length.common).map { _ in Self.common[random.below(Self.common.count)] }
        words.shuffle(using: &random)
        return words
    }

    /// Returns a new marker word. It consists of letters and digits, so tokenizers treat it as one word (or its
    /// subwords) and no other word stems to it.
    private mutating func nextMarker() -> String {
        count += 1
        return "k\(client)x\(count)"
    }

    private static let topics: [[String]] = [
        [
            "deploy", "release", "canary", "rollback", "pipeline", "staging", "build", "artifact", "branch", "hotfix",
            "schedule", "approval", "tuesday", "freeze", "window", "version",
        ],
        [
            "database", "index", "query", "replica", "snapshot", "migration", "schema", "vacuum", "table", "row",
            "transaction", "lock", "backup", "restore", "checkpoint", "quorum",
        ],
        [
            "customer", "invoice", "refund", "contract", "renewal", "discount", "payment", "account", "billing",
            "support", "ticket", "complaint", "quarter", "revenue", "churn", "onboarding",
        ],
        [
            "garden", "tomato", "harvest", "seedling", "compost", "watering", "orchard", "pruning", "greenhouse",
            "basil", "frost", "mulch", "trellis", "pollen", "beetle", "soil",
        ],
        [
            "flight", "hotel", "passport", "luggage", "museum", "ferry", "border", "ticket", "station", "platform",
            "reservation", "island", "harbour", "guide", "currency", "visa",
        ],
        [
            "recipe", "oven", "butter", "flour", "simmer", "garlic", "onion", "pepper", "saucepan", "dough", "yeast",
            "roast", "marinade", "vinegar", "lemon", "crust",
        ],
    ]
    private static let common: [String] = [
        "agreed", "always", "because", "careful", "changed", "decided", "early", "finally", "friday", "important",
        "later", "meeting", "monday", "morning", "needed", "never", "note", "often", "prefers", "problem", "quickly",
        "review", "second", "slowly", "team", "together", "unless", "usually", "warning", "week", "wrong", "yesterday",
    ]
}

/// A generated text identified by a number, for code outside the drill that needs to tell recall results apart.
public struct VariedText: Sendable {
    public let title: String
    public let content: String
    /// The text that a node embeds for a memory with this title and content.
    public let embeddedText: String

    /// - Parameter number: A number that is unique to this text.
    public init(_ number: Int, seed: UInt64) {
        // The multiplier differs from the generator's own increment. Otherwise consecutive numbers would yield the same
        // words.
        var random = SplitMix64(seed: seed ^ UInt64(truncatingIfNeeded: number) &* 0xd134_2543_de82_ef95)
        var texts = FreshnessTexts(client: number)
        let text = texts.next(&random)
        title = text.title
        content = text.content
        embeddedText = text.embeddedText
    }
}

extension SplitMix64 {
    /// Returns a random number in `0..<count`.
    mutating func below(_ count: Int) -> Int { Int(next() % UInt64(count)) }

    /// Returns true with a probability of `percent` %.
    mutating func chance(_ percent: Int) -> Bool { below(100) < percent }
}
