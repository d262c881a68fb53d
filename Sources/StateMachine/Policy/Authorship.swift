import JSON

/// Whose a memory is and what it is stay true when it is written again, merged or sent twice.
enum Authorship {
    /// Names whoever wrote the present text, if that was not the author.
    static let writerKey = "updated_by"

    /// A caller without a name gets a new anonymous id with each request, and so owns nothing.
    static func isName(_ agent: String) -> Bool { !agent.isEmpty && !agent.utf8.starts(with: "anonymous:req-".utf8) }

    /// The command line and `mneme mcp` make up a name for each process. This is the part that the next one has too.
    static func lastingPart(of name: String) -> String {
        guard ["ai:", "host:", "anonymous:"].contains(where: { name.utf8.starts(with: $0.utf8) }),
            let process = name.utf8.firstRange(of: ":pid-".utf8)
        else { return name }
        return String(decoding: name.utf8[..<process.lowerBound], as: UTF8.self)
    }

    /// Whether these are one agent, or two runs of one client on one host.
    static func isSame(_ first: String?, _ second: String) -> Bool {
        first.map { lastingPart(of: $0).hasSameBytes(as: lastingPart(of: second)) } ?? false
    }

    /// The metadata of a memory that is written again.
    static func metadata(of new: Memory, over old: Memory, by writer: String?) -> String {
        // Most metadata holds nothing but the author, who is also the writer. That needs no parsing.
        let name = writer.flatMap { isName($0) ? $0 + "\"" : nil } ?? "anonymous:req-"
        if old.metadata.utf8.starts(with: ("{\"agent_id\":\"" + name).utf8),
            !old.metadata.utf8.contains(UInt8(ascii: ","))
        {
            return new.metadata
        }
        let before = old.metadataObject
        let sent = new.metadataObject
        var after = sent
        if before["kind"]?.stringValue == EntityRow.kind, sent["kind"] == nil { after["kind"] = before["kind"] }
        if new.content.hasSameBytes(as: old.content), new.title.hasSameBytes(as: old.title) {
            after[writerKey] = sent[writerKey] ?? before[writerKey]
        } else if let writer, let author = before["agent_id"]?.stringValue, isName(author) || isName(writer) {
            if !author.hasSameBytes(as: writer) {
                after[writerKey] = .string(writer)
            } else if sent[writerKey] == before[writerKey] {
                after[writerKey] = nil
            }
        } else if before[writerKey] != nil, sent[writerKey] == before[writerKey] {
            after[writerKey] = "anonymous"
        }
        return after == sent ? new.metadata : after.text
    }

    /// A summary is as private as the most private of its sources, and names all that went into them.
    static func metadata(ofSummary summary: Memory, of sources: [Memory]) -> String {
        var merged = summary.metadataObject
        let scopes = sources.map { RowScope.number(MetadataFields(metadata: $0.metadata).scope) }
        if merged["scope"] != nil, let narrowest = scopes.map({ $0 == RowScope.other ? 0 : $0 }).min() {
            merged["scope"] = .string(RowScope.names[Int(narrowest)])
        }
        let objects = sources.map(\.metadataObject)
        func gather(_ key: String, adding more: [JSONValue]) {
            var seen = Set<[UInt8]>()
            let all: [JSONValue] = ([merged] + objects).flatMap { $0[key]?.arrayValue ?? [] } + more
            if !all.isEmpty { merged[key] = .array(all.filter { seen.insert($0.encoded()).inserted }) }
        }
        gather("derived_from", adding: [])
        gather("consolidated_from_agents", adding: objects.compactMap { $0[writerKey] })
        merged[writerKey] = nil
        return merged.text
    }
}

extension Memory {
    /// nil when nobody with a name wrote it.
    var author: String? { MetadataFields(metadata: metadata).agentID.flatMap { Authorship.isName($0) ? $0 : nil } }
}

/// A message is a memory in the inbox namespace of its receiver.
public enum MessageRow {
    private static let prefix = "_messages/"
    private static let subjectKey = "message_title"
    /// With an id behind it, this is still a valid title.
    private static let subjectScalarsMax = 380
    static let isNoneSQL = "memories.namespace NOT GLOB '\(prefix)*'"

    public static func inbox(of agent: String) -> String { prefix + agent }
    public static func isInbox(_ namespace: String) -> Bool { namespace.utf8.starts(with: prefix.utf8) }

    /// Titles are unique in a namespace, so a further message of one title is stored under a longer one.
    static func apart(_ command: StoreCommand) -> StoreCommand {
        var message = command
        var metadata = MetadataFields.object(command.metadata) ?? JSONObject()
        metadata[subjectKey] = .string(command.title)
        message.metadata = metadata.text
        message.title = "\(String(command.title.unicodeScalars.prefix(subjectScalarsMax))) (\(command.id))"
        return message
    }

    /// The message with the title that its sender gave it.
    @Sendable public static func asSent(_ memory: Memory) -> Memory {
        var message = memory
        message.title = memory.metadataObject[subjectKey]?.stringValue ?? memory.title
        return message
    }
}
