import JSON
import StoreAccess
import TextFormats

/// The parts that were erased in a namespace, whose messages are not mined into it again.
///
/// At an erasure, the node writes a record with the part's `mined_keys`. For a note, or a part without keys, it has a hash
/// of the conversation's id, the part's `sizeOutline`, and the time up to which the part was current. The `CaptureLedger`
/// covers captured sessions.
struct ErasedParts {
    /// The keys of the erased pieces.
    private(set) var keys = Set<String>()
    private var times: [String: Instant] = [:]
    private var outlines: [String: Set<String>] = [:]

    init() {}

    init(of namespace: String, in store: StoreClient) async throws {
        for (_, entry) in try await store.records(in: namespace, withPrefix: "erased/") {
            keys.formUnion(entry.texts("messages"))
            if let outline = entry["outline"]?.stringValue {
                outlines[entry.string("origin"), default: []].insert(outline)
            }
            guard let until = entry.time("until") else { continue }
            times[entry.string("origin")] = max(until, times[entry.string("origin")] ?? until)
        }
    }

    /// Until when the erased parts without keys may have held a conversation's messages.
    func time(of conversation: Conversation) -> Instant? { times[Self.origin(of: conversation)] }

    /// The outlines of a note's erased parts, which stay out if its file was only copied or changed elsewhere.
    func outlines(of note: Conversation) -> Set<String> { outlines[Self.origin(of: note)] ?? [] }

    private static func origin(of conversation: Conversation) -> String {
        String(conversation.id.prefix { $0 != "#" }).fingerprint
    }
}

extension StoreClient {
    /// Returns the values of the records in a namespace's space, by the rest of their keys.
    func records(in namespace: String, withPrefix prefix: String) async throws -> [String: JSONValue] {
        let space = JSONValue.strings(namespace.split(separator: "/").map(String.init))
        let read: JSONValue = ["space": space, "key_prefix": .string(prefix), "limit": 1_000]
        var values: [String: JSONValue] = [:]
        var cursor: String?
        repeat {
            let body: JSONValue = ["reads": [read.adding("cursor", .optional(cursor))]]
            let page = try await send("POST", "/api/v2/read", body).rows("results").first ?? [:]
            for record in page.rows("records") {
                values[String(record.string("key").dropFirst(prefix.count))] = record["value"]
            }
            cursor = page["cursor"]?.stringValue
        } while cursor != nil
        return values
    }
}
