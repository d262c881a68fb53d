import JSON

/// The members of a memory's metadata that Mneme sets or interprets. They are stored formats, so none can be renamed.
///
/// A level names the first feature level at which apply writes the member. A new member takes the prefix `mneme_`,
/// which keeps it out of the comparison of facts. `AgentCommand` has the members of an agent's registration.
package enum MetadataKey {
    // MARK: From ai-memory v0.6.3, at every level

    /// The agent that first stored the memory.
    package static let author = "agent_id"
    /// The memory's visibility. It is `private` if this is absent.
    package static let scope = "scope"
    /// The policy of a namespace's standard.
    package static let governance = "governance"
    /// Marks a registered entity, with the value `entity`. Other values belong to the caller.
    package static let kind = "kind"
    /// The ids of the memories that a summary replaced.
    package static let derivedFrom = "derived_from"
    /// The authors and writers of those memories.
    package static let sourceAuthors = "consolidated_from_agents"

    // MARK: Written by apply

    /// The writer of the current text, if that is not the author. Level 4.
    package static let writer = "updated_by"
    /// The subject of a message whose title had to be made unique. Level 4.
    package static let messageTitle = "message_title"
    /// A `MemorySignature`. Apply marks a verified one with a space after the metadata's JSON text. Level 5.
    package static let signature = MemorySignature.metadataKey
    /// Keeps the date of a text across an update. It counts while its `at` equals `updated_at`. Level 13.
    package static let stated = "mneme_stated"
    /// Marks a remembered text that a second writer has repeated, pinned or promoted. Level 14.
    package static let shared = "mneme_shared"
    /// The hash of the derived title under which an edited memory was first stored. Level 18.
    package static let firstTitle = "mneme_first_title"

    // MARK: Written outside apply, at any level

    /// The hash of the text from which the title was derived. It identifies such a title after an edit.
    package static let derivedTitle = "derived_title"
    /// The `source` of a memory, where v0.6.3 would reject it.
    package static let originalSource = "original_source"
    /// The author that an import replaced with the importing agent.
    package static let importedAuthor = "imported_from_agent_id"
    /// The format from which `mneme mine` read the text.
    package static let minedFrom = "mined_from"
    /// An object that maps a hash of the title under which a note's part was stored to its present title. The value is
    /// null if the two are the same, or if a user has changed the title.
    package static let minedTitle = "mined_title"
    /// The present date of a note.
    package static let minedDate = "mined_date"
    /// The absolute path from which a note was last written.
    package static let minedPath = "mined_path"
    /// The conversation or note that has the text. Only the miner reads the other `mined_` members.
    package static let minedID = "mined_id"
    /// The keys of the messages in a part of a conversation. They reveal no text.
    package static let minedKeys = "mined_keys"
    /// When the export says that the conversation last changed.
    package static let minedUpdatedAt = "mined_updated_at"

    // MARK: Comparison of facts

    /// Who said a message of a chat. It belongs to the caller.
    package static let role = "role"

    private static let chats = withIDs(["ticket", "session", "thread", "conversation", "channel"])
    private static let occasions = chats.union(withIDs(["run", "message", "time"]))
    private static let origins = occasions.union(withIDs(["timestamp", "date", "createdat", "turn", "source"]))

    private static func withIDs(_ names: [String]) -> Set<[UInt8]> {
        Set(names.flatMap { [Array($0.utf8), Array($0.utf8) + "id".utf8] })
    }

    private static func folded(_ key: String) -> [UInt8] {
        key.utf8.filter { !"_-".utf8.contains($0) }.map(ASCIIFold.lowercased)
    }

    /// Whether a member says when or where a text was said, as `ticket`, `session_id` and `threadId` do. Level 18.
    static func namesOccasion(_ key: String) -> Bool { occasions.contains(folded(key)) }

    /// Whether a member names the chat of a message. Only reads use this.
    package static func namesChat(_ key: String) -> Bool { chats.contains(folded(key)) }

    /// Whether a member says where a fact comes from, and not whom it concerns. Only reads use this.
    package static func namesOrigin(_ key: String) -> Bool { origins.contains(folded(key)) }

    /// Apply compares facts with this set, so a change to it needs a feature level.
    private static let reserved: Set = [
        author, scope, governance, derivedFrom, sourceAuthors, writer, messageTitle, derivedTitle, originalSource,
        importedAuthor,
    ]

    /// Whether a member is the caller's own, and so tells two facts with the same text apart. Level 14.
    package static func isDetail(_ key: String, value: JSONValue) -> Bool {
        if key == kind { return value != .string(EntityRow.kind) }
        return !reserved.contains(key) && !["mined_", "mneme_"].contains { key.utf8.starts(with: $0.utf8) }
    }

    /// Whether a member counts for the hash at the end of a fact's title. Level 13.
    static func isHashedInTitle(_ key: String) -> Bool {
        ![author, derivedTitle, writer].contains(key) && !key.utf8.starts(with: "mneme_".utf8)
    }
}
