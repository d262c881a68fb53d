import JSON

/// Keeps a memory's author, last writer and kind correct when it is overwritten or consolidated.
enum Authorship {
    /// Whether the agent id is a real name. An anonymous caller gets a new id for each request, and so owns nothing.
    static func isNamed(_ agent: String) -> Bool { !agent.isEmpty && !agent.utf8.starts(with: "anonymous:req-".utf8) }

    /// Returns an agent name without its `:pid-` suffix. The CLI and `mneme mcp` generate a name for each process, and
    /// this prefix is the same across runs.
    static func withoutProcessID(of name: String) -> String {
        guard ["ai:", "host:", "anonymous:"].contains(where: { name.utf8.starts(with: $0.utf8) }),
            let process = name.utf8.firstRange(of: ":pid-".utf8)
        else { return name }
        return String(decoding: name.utf8[..<process.lowerBound], as: UTF8.self)
    }

    /// Whether two names refer to the same agent, or to two runs of one client on one host.
    static func isSameAgent(_ first: String?, _ second: String) -> Bool {
        first.map { withoutProcessID(of: $0).hasSameBytes(as: withoutProcessID(of: second)) } ?? false
    }

    /// Returns the metadata for an overwritten memory, with `updated_by` and the entity kind maintained.
    static func metadata(of new: Memory, over old: Memory, by writer: String?) -> String {
        // Fast path without parsing: most metadata holds only the author, who is also the writer.
        let name = writer.flatMap { isNamed($0) ? $0 + "\"" : nil } ?? "anonymous:req-"
        if old.metadata.utf8.starts(with: ("{\"agent_id\":\"" + name).utf8),
            !old.metadata.utf8.contains(UInt8(ascii: ","))
        {
            return new.metadata
        }
        let before = old.metadataObject
        let sent = new.metadataObject
        var after = sent
        if before[MetadataKey.kind]?.stringValue == EntityRow.kind, sent[MetadataKey.kind] == nil {
            after[MetadataKey.kind] = before[MetadataKey.kind]
        }
        if new.content.hasSameBytes(as: old.content), new.title.hasSameBytes(as: old.title) {
            after[MetadataKey.writer] = sent[MetadataKey.writer] ?? before[MetadataKey.writer]
        } else if let writer, let author = before[MetadataKey.author]?.stringValue, isNamed(author) || isNamed(writer) {
            if !author.hasSameBytes(as: writer) {
                after[MetadataKey.writer] = .string(writer)
            } else if sent[MetadataKey.writer] == before[MetadataKey.writer] {
                after[MetadataKey.writer] = nil
            }
        } else if before[MetadataKey.writer] != nil, sent[MetadataKey.writer] == before[MetadataKey.writer] {
            after[MetadataKey.writer] = "anonymous"
        }
        return after == sent ? new.metadata : after.text
    }

    /// Returns the metadata for a consolidated memory. It gets the narrowest scope of its sources, and lists all
    /// contributing memories and agents.
    static func metadata(ofSummary summary: Memory, of sources: [Memory]) -> String {
        var merged = summary.metadataObject
        let scopes = sources.map { RowScope.number(MetadataFields(metadata: $0.metadata).scope) }
        if merged[MetadataKey.scope] != nil, let narrowest = scopes.map({ $0 == RowScope.other ? 0 : $0 }).min() {
            merged[MetadataKey.scope] = .string(RowScope.names[Int(narrowest)])
        }
        let objects = sources.map(\.metadataObject)
        func gather(_ key: String, adding more: [JSONValue]) {
            var seen = Set<[UInt8]>()
            let all: [JSONValue] = ([merged] + objects).flatMap { $0[key]?.arrayValue ?? [] } + more
            if !all.isEmpty { merged[key] = .array(all.filter { seen.insert($0.encoded()).inserted }) }
        }
        gather(MetadataKey.derivedFrom, adding: [])
        gather(MetadataKey.sourceAuthors, adding: objects.compactMap { $0[MetadataKey.writer] })
        merged[MetadataKey.writer] = nil
        return merged.text
    }
}

extension Memory {
    /// The `agent_id` in the metadata, or nil if it is missing or anonymous.
    package var author: String? {
        MetadataFields(metadata: metadata).agentID.flatMap { Authorship.isNamed($0) ? $0 : nil }
    }
}

/// Agent-to-agent messages, which are stored as memories in the recipient's inbox namespace.
public enum MessageRow {
    private static let prefix = "_messages/"
    /// The subject is cut to this length, so that the title stays valid after the id is appended.
    private static let subjectScalarsMax = 380
    package static let isNotMessageSQL = "memories.namespace NOT GLOB '\(prefix)*'"

    /// Returns the name of an agent's inbox namespace.
    public static func inbox(of agent: String) -> String { prefix + agent }
    /// Whether `namespace` has the prefix that is reserved for agents' inboxes.
    public static func isInbox(_ namespace: String) -> Bool { namespace.utf8.starts(with: prefix.utf8) }

    /// Appends the id to a message's title and saves the original in the metadata. Titles are unique in a namespace,
    /// but messages may share a subject.
    static func withUniqueTitle(_ command: StoreCommand) -> StoreCommand {
        var message = command
        var metadata = MetadataFields.object(command.metadata) ?? JSONObject()
        metadata[MetadataKey.messageTitle] = .string(command.title)
        message.metadata = metadata.text
        message.title = "\(String(command.title.unicodeScalars.prefix(subjectScalarsMax))) (\(command.id))"
        return message
    }

    /// Returns the message with the original title that its sender gave it.
    @Sendable public static func asSent(_ memory: Memory) -> Memory {
        var message = memory
        message.title = memory.metadataObject[MetadataKey.messageTitle]?.stringValue ?? memory.title
        return message
    }
}
