import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine

/// An option of a recall that is missing from `RecallQuery.CodingKeys` compiles, but has no effect on other shards.
struct RecallWireTests {
    private static let localFields: Set<String> = [
        // Each shard sets these for its own store.
        "namespaces", "hidingFleet", "late",
        // This travels as a `QueryVector`.
        "vector",
        // These only choose the shards to ask.
        "mayUseSharedIndex", "writtenShards",
    ]

    /// Returns a query with every optional field that is sent, because nil is not encoded.
    private static func fullQuery() throws -> RecallQuery {
        var query = RecallQuery(
            context: "c", namespace: "n", limit: 3, tags: ["t"], since: "s", until: "u", asAgent: "a", budgetTokens: 9)
        query.tier = .long
        query.minScore = 0.5
        (query.isPrompt, query.isModelEnglish) = (true, true)
        query.wantsLaterFacts = true
        query.mayBeReordered = true
        query.wantsExchanges = true
        query.isMemoryText = true
        query.omitsSuperseded = true
        query.isModelCentred = true
        query.reach = .subtree
        query.shared = ["ops/**"]
        query.ranking = .keyword
        query.filter = try ValueFilter(json: Array(#"{"user.name":"ann","year":{"$gte":2025}}"#.utf8))
        return query
    }

    private static func fields(of value: Any) -> Set<String> {
        Set(Mirror(reflecting: value).children.compactMap(\.label))
    }

    @Test func `each field of a recall is sent to other shards or listed as local`() throws {
        let query = try Self.fullQuery()
        let bytes = try Wire.encode(query)
        let sent = try #require(try JSONValue.parse(bytes).objectValue)
        let unsent = Self.fields(of: query).subtracting(sent.members.map(\.key))
        #expect(
            unsent == Self.localFields, "add a new field to RecallQuery.CodingKeys and fullQuery, or to localFields")
        #expect(try Wire.decode(RecallQuery.self, from: bytes) == query)
    }

    @Test func `a filter is sent as its text, from which its other fields are derived`() throws {
        let received = try Wire.decode(RecallQuery.self, from: Wire.encode(Self.fullQuery()))
        let filter = try #require(received.filter)
        let known: Set<String> = ["json", "condition", "names", "nameLengths"]
        #expect(Self.fields(of: filter) == known, "encode a new field of ValueFilter, unless it is derived from json")
        #expect(filter.matches(Array(#"{"user":{"name":"ann"},"year":2025}"#.utf8)))
        #expect(!filter.matches(Array(#"{"user":{"name":"ann"},"year":2024}"#.utf8)))
    }
}
