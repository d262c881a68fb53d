import JSON

/// The body of `POST /api/v1/sync/push`.
///
/// Only the structure and the list lengths are checked here, so an invalid item does not fail the others.
struct PushRequest {
    static let itemsMax = 1000

    var senderID: String
    var memories: [PeerMemory]
    var deletions: [String]
    var archives: [String]
    var restores: [String]
    var links: [PeerLink]
    var pendings: [PeerPending]
    var decisions: [PeerDecision]
    var standards: [PeerStandard]
    var clears: [String]
    var isDryRun: Bool

    init(_ value: JSONValue) throws(ShapeError) {
        let fields = try Fields(value, at: "")
        senderID = try fields.required("sender_agent_id", Read.string)
        // The sender's clock must be well formed, but is otherwise ignored.
        if let clock = try fields.defaulted("sender_clock", nil, Read.any) {
            let entries = try Fields(clock, at: "sender_clock").defaulted("entries", [:], Read.any)
            let path = "sender_clock.entries"
            guard let object = entries.objectValue else { throw Read.mismatch(entries, "a map", path) }
            for member in object.members { _ = try Read.string(member.value, "\(path).\(member.key)") }
        }
        memories = try fields.required("memories", Read.list(PeerMemory.read))
        deletions = try fields.defaulted("deletions", [], Read.strings)
        archives = try fields.defaulted("archives", [], Read.strings)
        restores = try fields.defaulted("restores", [], Read.strings)
        links = try fields.defaulted("links", [], Read.list(PeerLink.read))
        pendings = try fields.defaulted("pendings", [], Read.list(PeerPending.read))
        decisions = try fields.defaulted("pending_decisions", [], Read.list(PeerDecision.read))
        standards = try fields.defaulted("namespace_meta", [], Read.list(PeerStandard.read))
        clears = try fields.defaulted("namespace_meta_clears", [], Read.strings)
        isDryRun = try fields.defaulted("dry_run", false, Read.bool)
    }

    /// The name of the first list that exceeds `itemsMax`, in the order that v0.6.3 checks them. Links have no limit.
    var oversized: String? {
        let counts = [
            ("memories", memories.count), ("deletions", deletions.count), ("archives", archives.count),
            ("restores", restores.count), ("pendings", pendings.count), ("pending_decisions", decisions.count),
            ("namespace_meta", standards.count), ("namespace_meta_clears", clears.count),
        ]
        return counts.first { $0.1 > PushRequest.itemsMax }?.0
    }
}

/// The number of items of a push with each result.
struct PushCounters {
    var applied = 0
    var deleted = 0
    var archived = 0
    var restored = 0
    var linksApplied = 0
    var pendingsApplied = 0
    var decisionsApplied = 0
    var standardsApplied = 0
    var standardsCleared = 0
    var noop = 0
    var skipped = 0

    var fields: [(String, JSONValue)] {
        [
            ("applied", applied), ("deleted", deleted), ("archived", archived), ("restored", restored),
            ("links_applied", linksApplied), ("pendings_applied", pendingsApplied),
            ("pending_decisions_applied", decisionsApplied), ("namespace_meta_applied", standardsApplied),
            ("namespace_meta_cleared", standardsCleared), ("noop", noop), ("skipped", skipped),
        ].map { ($0.0, .integer(Int64($0.1))) }
    }
}
