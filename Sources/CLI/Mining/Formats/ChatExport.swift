// The conversations in the exports of ChatGPT and Claude.

import JSON
import StoreAccess

extension MineFormat {
    /// Recognizes a conversation of a chat export.
    init?(chat record: JSONValue) {
        if record["mapping"]?.objectValue != nil {
            self = .chatgpt
        } else if record["chat_messages"]?.arrayValue != nil {
            self = .claude
        } else {
            return nil
        }
    }
}

extension Conversation {
    /// Reads a conversation whose messages are a list, as Claude's are, or a tree, as ChatGPT's are.
    init(chat record: JSONValue, _ format: MineFormat) {
        self.init(format)
        id = record.firstString("uuid", "conversation_id", "id")
        name = record.firstString("name", "title")
        createdAt = record.time("created_at") ?? record.time("create_time")
        updatedAt = record.time("updated_at") ?? record.time("update_time")
        let replaced = Self.replacedMessages(of: record)
        for message in record.rows("chat_messages") {
            if replaced.contains(message.string("uuid")) { omit(.otherBranch) } else { add(claude: message) }
        }
        guard record.rows("chat_messages").isEmpty, let tree = record["mapping"] else { return }
        let all = (tree.objectValue?.members ?? []).filter { $0.value["message"]?.objectValue != nil }
        let shown = Self.shownNodes(of: tree, all, leaf: record.string("current_node"))
            .compactMap { tree[$0]?["message"] }.filter { $0.objectValue != nil }
        for message in shown { add(chatGPT: message) }
        omit(.otherBranch, count: all.count - shown.count)
    }

    // MARK: Claude

    /// Returns the ids of the messages in other branches. Of one sender's messages with the same parent, the one that
    /// leads to the current message stays, or else the one that leads to the last question, or else the last.
    private static func replacedMessages(of chat: JSONValue) -> Set<String> {
        let messages = chat.rows("chat_messages").filter { !$0.string("uuid").isEmpty }
        let parents = Dictionary(messages.map { ($0.string("uuid"), $0.string("parent_message_uuid")) }) { $1 }
        guard parents.values.contains(where: { parents[$0] != nil }) else { return [] }
        let lastQuestion = messages.last { $0["sender"] == "human" }?.string("uuid") ?? ""
        let leaf = [chat.string("current_leaf_message_uuid"), lastQuestion].first { parents[$0] != nil } ?? ""
        let path = Set(sequence(first: leaf) { parents[$0] }.prefix(parents.count))
        let children = Dictionary(grouping: messages) { $0.string("parent_message_uuid") }
        var pending: [String] = []
        for (parent, siblings) in children where !parent.isEmpty {
            for alternatives in Dictionary(grouping: siblings, by: { $0.string("sender") }).values {
                let ids = alternatives.map { $0.string("uuid") }
                let kept = ids.last(where: path.contains) ?? ids.last
                pending += ids.filter { $0 != kept }
            }
        }
        var replaced = Set<String>()
        while let id = pending.popLast() {
            if replaced.insert(id).inserted { pending += children[id, default: []].map { $0.string("uuid") } }
        }
        return replaced
    }

    private mutating func add(claude message: JSONValue) {
        let role = message.firstString("sender", "role")
        let blocks = ContentBlocks(message["content"])
        // `text` repeats the blocks, with the model's thinking and a placeholder for each use of a tool.
        var texts =
            blocks.texts.joinedLines.isEmpty && blocks.omission == .noText ? [message.string("text")] : blocks.texts
        for file in message.rows("attachments") where !file.string("extracted_content").isEmpty {
            texts += [file.string("file_name"), file.string("extracted_content")]
        }
        add(
            texts.joinedLines, by: role == "human" ? "user" : role.isEmpty ? "unknown" : role,
            at: message.time("created_at"), otherwise: blocks.omission)
    }

    // MARK: ChatGPT

    /// Returns the path from the root to the current node, or to the newest leaf if the export names none. Times do not
    /// give the order, because an answer can be stamped before its question.
    private static func shownNodes(of tree: JSONValue, _ all: [JSONObject.Member], leaf: String) -> [String] {
        let byTime = all.map { (id: $0.key, time: $0.value["message"]?["create_time"]?.doubleValue ?? 0) }
            .sorted { $0.time < $1.time }.map(\.id)
        let parents = Set((tree.objectValue?.members ?? []).compactMap { $0.value["parent"]?.stringValue })
        guard !parents.isEmpty else { return byTime }
        var next = tree[leaf] == nil ? byTime.last { !parents.contains($0) } ?? byTime.last : leaf
        var path = [String]()
        var visited = Set<String>()
        while let id = next, visited.insert(id).inserted {
            path.append(id)
            next = tree[id]?["parent"]?.stringValue
        }
        return path.reversed()
    }

    private mutating func add(chatGPT message: JSONValue) {
        let role = message["author"]?["role"]?.stringValue ?? message["role"]?.stringValue ?? "unknown"
        let content = message["content"] ?? .null
        if role == "tool" { return omit(.tool) }
        if role == "system" || message["metadata"]?["is_visually_hidden_from_conversation"] == true {
            return omit(.hidden)
        }
        if ["thoughts", "reasoning_recap"].contains(content.string("content_type")) { return omit(.thinking) }
        let text = ContentBlocks(content["parts"] ?? content["text"] ?? content).texts.joinedLines
        let time = message.time("create_time")
        switch message.string("recipient") {
        // `bio` receives what ChatGPT remembers about the user.
        case "", "all", "bio": add(PlainText.withoutCitations(text), by: role, at: time)
        case let tool where tool.hasPrefix("canmore."):
            add(PlainText.withoutCitations(Self.canvas(text)), by: role, at: time, otherwise: .tool)
        default: omit(.tool)
        }
    }

    /// Returns the text that a call writes into a canvas document, or the call itself if it is not JSON.
    private static func canvas(_ call: String) -> String {
        do {
            let fields = try JSONValue.parse(call)
            let updates = fields.rows("updates").map { $0.string("replacement") }
            return ([fields.string("name"), fields.string("content")] + updates).joinedLines
        } catch {
            return call
        }
    }
}

/// The content of a message, which is a text or a list of texts and typed blocks.
struct ContentBlocks {
    private(set) var texts: [String] = []
    /// Why the message is left out if it has no text.
    private(set) var omission = Omission.noText

    /// - Parameter documents: the fields of a tool's input that hold a document for the user.
    init(_ content: JSONValue?, documents: [String] = ["content", "file_text", "new_str"]) {
        for block in content?.arrayValue ?? [content ?? .null] {
            switch block.string("type") {
            case "thinking", "redacted_thinking": if omission == .noText { omission = .thinking }
            case "tool_result": omission = .tool
            case "tool_use":
                omission = .tool
                let input = block["input"] ?? .null
                let document = documents.map(input.string).joinedLines
                if !document.isEmpty { texts += [input.firstString("title", "path"), document] }
            case "document" where block["source"]?["type"] == "text":
                texts.append(block["source"]?.string("data") ?? "")
            default: texts.append(block.stringValue ?? block.string("text"))
            }
        }
    }
}
