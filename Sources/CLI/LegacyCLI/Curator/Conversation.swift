import ClusterTools
import JSON
import Posix
import TextFormats

/// A conversation from a Claude, ChatGPT or Slack export, with the title and content of the memory made from it.
struct Conversation {
    typealias Message = (role: String, text: String)
    private static let titleBytesMax = 100
    private static let contentBytesMax = 65_536

    private(set) var title: String
    let messages: [Message]
    let createdAt: String?

    init(name: String?, createdAt: String?, _ messages: [Message]) {
        self.messages = messages.map { (Self.clean($0.role), Self.clean($0.text)) }.filter {
            !$0.1.allSatisfy(\.isWhitespace)
        }
        self.createdAt = createdAt
        let names = [name.map(Self.clean), self.messages.first { $0.role == "user" }?.text, self.messages.first?.text]
        let words = names.lazy.compactMap { $0?.prefix(1_000).split(whereSeparator: \.isWhitespace) }.first {
            !$0.isEmpty
        }
        title = WrittenText.trimmed((words?.joined(separator: " ") ?? "").cut(toBytes: Self.titleBytesMax))
        if title.isEmpty { title = "Conversation" }
    }

    /// As many complete messages as fit. If the first message is too long, it is truncated.
    var content: String {
        var content = ""
        for message in messages {
            let line = "[\(message.role)]: \(message.text)\n"
            guard content.utf8.count + line.utf8.count <= Self.contentBytesMax else {
                return content.isEmpty ? line.cut(toBytes: Self.contentBytesMax) : content
            }
            content += line
        }
        return content
    }

    /// Numbers duplicate titles, because memories with the same title would replace each other.
    static func withUniqueTitles(_ conversations: [Conversation]) -> [Conversation] {
        var taken = Set<String>()
        var numbers = [String: Int]()
        return conversations.map { original in
            var conversation = original
            while !taken.insert(conversation.title).inserted {
                numbers[original.title, default: 1] += 1
                conversation.title = "\(original.title) (\(numbers[original.title, default: 1]))"
            }
            return conversation
        }
    }

    /// Removes control characters, which are invalid in a memory but occur in pasted terminal output.
    private static func clean(_ text: String) -> String {
        String(text.unicodeScalars.filter { $0 == "\n" || $0 == "\t" || $0.properties.generalCategory != .control })
    }
}

enum ChatFormat: String {
    case claude, chatgpt, slack

    var source: String { "mine-\(rawValue)" }

    func conversations(at path: String) throws(ToolError) -> [Conversation] {
        switch self {
        case .claude: try Self.claude(try Input.bytes(of: path), path).map(Self.conversation)
        case .chatgpt: try Self.array(try Input.bytes(of: path), path).map(Self.conversation)
        case .slack: try Self.slack(path)
        }
    }

    /// Parses either JSON Lines with one conversation per line, or one array of conversations.
    private static func claude(_ bytes: [UInt8], _ path: String) throws(ToolError) -> [JSONValue] {
        if bytes.first(where: { $0 > 0x20 }) == UInt8(ascii: "[") { return try array(bytes, path) }
        var values: [JSONValue] = []
        for (index, line) in bytes.split(separator: 0x0a, omittingEmptySubsequences: false).enumerated()
        where line.contains(where: { $0 > 0x20 }) {
            do { values.append(try JSONValue.parse(Array(line))) } catch {
                throw ToolError("invalid JSON on line \(index + 1) of \(path): \(error)")
            }
        }
        return values
    }

    private static func array(_ bytes: [UInt8], _ path: String) throws(ToolError) -> [JSONValue] {
        let value: JSONValue
        do { value = try JSONValue.parse(bytes) } catch { throw ToolError("invalid JSON in \(path): \(error)") }
        guard let elements = value.arrayValue else { throw ToolError("\(path) must hold a JSON array; check --format") }
        return elements
    }

    /// Parses a conversation. Its messages are either a list or the nodes of a tree, which are sorted by time.
    private static func conversation(_ value: JSONValue) -> Conversation {
        var messages = value.rows("chat_messages").map { message -> Conversation.Message in
            let role = message["sender"]?.stringValue ?? message["role"]?.stringValue ?? "unknown"
            return (
                role == "human" ? "user" : role,
                message.string("text").isEmpty ? text(message["content"]) : message.string("text")
            )
        }
        if messages.isEmpty {
            let nodes = value["mapping"]?.objectValue?.members.compactMap { $0.value["message"] } ?? []
            messages = nodes.sorted { ($0["create_time"]?.doubleValue ?? 0) < ($1["create_time"]?.doubleValue ?? 0) }
                .map {
                    ($0["author"]?["role"]?.stringValue ?? $0["role"]?.stringValue ?? "unknown", text($0["content"]))
                }
                .filter { $0.0 != "system" }
        }
        return Conversation(
            name: value["name"]?.stringValue ?? value["title"]?.stringValue,
            createdAt: WrittenTime(value.string("created_at"))?.text ?? time(value["create_time"]?.doubleValue),
            messages)
    }

    private static func text(_ content: JSONValue?) -> String {
        guard let content else { return "" }
        guard let parts = content.arrayValue ?? content["parts"]?.arrayValue else {
            return content.stringValue ?? content.string("text")
        }
        return parts.compactMap { $0.stringValue ?? $0["text"]?.stringValue }.joined(separator: "\n")
    }

    private static func time(_ seconds: Double?) -> String? {
        guard let seconds, (0..<4e9).contains(seconds) else { return nil }
        return Timestamp.text(Instant(seconds: Int64(seconds)))
    }

    /// Parses a Slack export, which has a directory per channel and a file per day.
    private static func slack(_ path: String) throws(ToolError) -> [Conversation] {
        guard Files.isDirectory(path) else {
            throw ToolError("\(path) is not a directory; unpack the Slack export first")
        }
        var channels: [Conversation] = []
        for channel in try Files.names(in: path) where Files.isDirectory("\(path)/\(channel)") {
            var posts: [JSONValue] = []
            // Archives created on macOS contain a hidden metadata file for each file.
            for day in try Files.names(in: "\(path)/\(channel)") where day.hasSuffix(".json") && !day.hasPrefix(".") {
                let file = "\(path)/\(channel)/\(day)"
                posts += try array(try Input.bytes(of: file), file)
            }
            let conversation = Conversation(
                name: "#\(channel)", createdAt: time(posts.first.flatMap { Double($0.string("ts")) }),
                posts.map { ($0["user"]?.stringValue ?? $0["username"]?.stringValue ?? "unknown", $0.string("text")) })
            if !conversation.messages.isEmpty { channels.append(conversation) }
        }
        return channels
    }
}
