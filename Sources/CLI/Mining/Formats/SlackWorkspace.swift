import JSON
import StoreAccess
import TextFormats

/// The names in a Slack export, with which it turns one day of a channel into a conversation.
///
/// An export has a folder for each channel with a file for each day. The lists of users and channels are beside the
/// folders.
struct SlackWorkspace {
    static let lists = ["users.json", "org_users.json", "channels.json", "groups.json", "mpims.json", "dms.json"]

    /// The names of users and channels by id.
    private var names: [String: String] = [:]
    /// The id and title of each channel, by the name of its folder.
    private var channels: [String: (id: String, title: String)] = [:]

    static func isPost(_ record: JSONValue) -> Bool {
        let hasAuthor = record["user"] != nil || record["username"] != nil
        return record["ts"] == nil ? hasAuthor && record["text"] != nil : hasAuthor || record["type"] == "message"
    }

    /// Adds a record from one of `lists`. Users must be added first.
    mutating func add(_ record: JSONValue, from list: String) {
        let id = record.string("id")
        let name = record.string("name")
        if list.hasSuffix("users.json") {
            names[id] = [record.string("real_name"), Self.name(inProfile: record["profile"]), name].first {
                !$0.isEmpty
            }
        } else if name.isEmpty {
            channels[id] = (id, record.texts("members").map { names[$0] ?? $0 }.joined(separator: ", "))
        } else {
            names[id] = name
            channels[name] = (id, "#" + name)
        }
    }

    func conversation(_ posts: [JSONValue], channel folder: String, day: String) -> Conversation {
        let channel = channels[folder] ?? (id: folder, title: "#" + folder)
        var conversation = Conversation(.slack)
        conversation.id = "\(channel.id)/\(day)"
        conversation.name = "\(channel.title) \(day)"
        for post in posts {
            // The record of an edit holds the message in a field.
            let post = post["message"]?.objectValue == nil ? post : post["message"] ?? post
            var label = [author(of: post)] + [post.time("ts")].compactMap { $0.map(Self.minute) }
            if let thread = post.time("thread_ts"), post["thread_ts"] != post["ts"] {
                label.append("reply to \(Self.minute(thread))")
            }
            conversation.add(plain(Self.text(of: post)), by: label.joined(separator: ", "), at: post.time("ts"))
        }
        return conversation
    }

    private static func minute(_ time: Instant) -> String {
        Timestamp.text(time).prefix(16).replacing("T", with: " ") + " UTC"
    }

    private static func name(inProfile profile: JSONValue?) -> String {
        profile?.firstString("real_name", "display_name", "name") ?? ""
    }

    private func author(of post: JSONValue) -> String {
        let candidates = [
            names[post.string("user")] ?? "", Self.name(inProfile: post["user_profile"]), post.string("username"),
            Self.name(inProfile: post["bot_profile"]), post.firstString("user", "bot_id"),
        ]
        return candidates.first { !$0.isEmpty } ?? "unknown"
    }

    private static func text(of post: JSONValue) -> String {
        let own = post.string("text")
        // A person's `rich_text` block repeats the text. A bot's blocks are its message, and the text is a summary.
        let blocks = post.rows("blocks").filter { own.isEmpty || $0["type"] != "rich_text" }.map(text(ofBlock:))
        var texts = [own] + blocks.filter { $0 != own }
        for attachment in post.rows("attachments") {
            let fields = attachment.rows("fields").map { $0.string("title") + ": " + $0.string("value") }
            let shown = ["pretext", "title", "text"].map(attachment.string) + fields
            let text = (shown + attachment.rows("blocks").map(text(ofBlock:))).joinedLines
            texts += [text.isEmpty ? attachment.string("fallback") : text, attachment.string("footer")]
        }
        for file in post.rows("files") where !file.firstString("title", "name").isEmpty {
            texts += ["File: " + file.firstString("title", "name"), file.firstString("plain_text", "preview")]
        }
        return (texts + [post["comment"]?.string("comment") ?? ""]).joinedLines
    }

    private static func text(ofBlock block: JSONValue) -> String {
        if let user = block["user_id"]?.stringValue { return "<@\(user)>" }
        if let text = block["text"]?.stringValue ?? block["url"]?.stringValue { return text }
        let children = [block["text"]].compactMap { $0 } + block.rows("fields") + block.rows("elements")
        let texts = children.map(text(ofBlock:))
        return block["type"] == "rich_text_section" ? texts.joined() : texts.joinedLines
    }

    /// Resolves the mentions and links in angle brackets, and the three characters that Slack escapes.
    private func plain(_ text: String) -> String {
        let pieces = text.unicodeScalars.split(separator: "<", omittingEmptySubsequences: false)
        let resolved = pieces.enumerated().map { index, piece -> String in
            guard index > 0 else { return String(piece) }
            guard let end = piece.firstIndex(of: ">"), let shown = shown(String(piece[..<end])) else {
                return "<" + String(piece)
            }
            return shown + String(piece[end...].dropFirst())
        }.joined()
        guard resolved.utf8.contains(UInt8(ascii: "&")) else { return resolved }
        return resolved.replacing("&lt;", with: "<").replacing("&gt;", with: ">").replacing("&amp;", with: "&")
    }

    /// Returns what Slack shows for `<target|label>`, or nil if this is neither a mention nor a link.
    private func shown(_ reference: String) -> String? {
        let fields = reference.split(separator: "|", maxSplits: 1).map(String.init)
        guard let target = fields.first, !target.contains(" ") else { return nil }
        let label = fields.dropFirst().first
        let id = String(target.dropFirst())
        switch target.first {
        case "@", "#": return target.prefix(1) + (names[id] ?? label ?? id)
        case "!": return label ?? "@" + id
        default:
            guard target.contains(":") else { return nil }
            return label.map { target.hasSuffix($0) ? $0 : "\($0) (\(target))" } ?? target
        }
    }
}
