import ClusterTools
import JSON
import StoreAccess
import TextFormats

/// One record of the `CaptureLedger`. Its `keys` are those of `Conversation.Piece`.
enum LedgerEntry: Equatable {
    /// All the pieces that a memory holds, or held until it was removed.
    case complete(conversation: String, keys: [String])
    /// A memory that may hold further pieces, because release 0.2.0 stored it or its capture failed halfway. Its first
    /// message is from `since`, and its last write from `until`.
    case partial(conversation: String?, keys: [String], since: Instant?, until: Instant)
    /// Pieces that one conversation leaves out, because a removed memory with a partial entry may have held them.
    case withheld(conversation: String, keys: [String])

    /// Returns nil for the records in which release 0.3.0 noted gaps in the audit log.
    init?(_ json: JSONValue) {
        guard json["checked_at"] == nil else { return nil }
        let conversation = json["conversation"]?.stringValue
        let keys = json.texts("messages")
        if let until = json.time("until") {
            self = .partial(conversation: conversation, keys: keys, since: json.time("since"), until: until)
        } else if json["withheld"] != nil {
            self = .withheld(conversation: conversation ?? "", keys: json.texts("withheld"))
        } else {
            self = .complete(conversation: conversation ?? "", keys: keys)
        }
    }

    var json: JSONValue {
        switch self {
        case .complete(let conversation, let keys): ["conversation": .string(conversation), "messages": .strings(keys)]
        case .withheld(let conversation, let keys): ["conversation": .string(conversation), "withheld": .strings(keys)]
        case .partial(let conversation, let keys, let since, let until):
            .present([
                "conversation": .optional(conversation), "messages": .strings(keys),
                "since": .optional(since.map { Timestamp.text($0) }), "until": .string(Timestamp.text(until)),
            ])
        }
    }

    var isPartial: Bool { if case .partial = self { true } else { false } }

    /// The pieces that are known to be in the memory.
    var heldKeys: [String] {
        switch self {
        case .complete(_, let keys), .partial(_, let keys, _, _): keys
        case .withheld: []
        }
    }
}
