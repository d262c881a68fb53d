import ClusterTools
import JSON
import StoreAccess
import TextFormats

/// Finds what the user said in the results of tools: answers to the agent's questions, and reasons for rejecting a call.
struct UserReplies {
    private static let rejections = ["The user doesn't want to", "Permission for this tool use was denied"]
    private static let reasonLeads = ["he user said:", "following reason for the rejection:"]
    private static let answerLead = "User has answered your question"
    /// The beginnings of what Claude Code appends for the model.
    private static let trailers = ["Note: The user's next message", ". You can now continue with"]

    /// The tool of each call of Claude Code, so that a command's output cannot pass for an answer.
    private var tools: [String: String] = [:]
    /// The questions in each call of Codex.
    private var questions: [String: [JSONValue]] = [:]

    mutating func texts(inClaudeCode record: JSONValue) -> [String] {
        (record["message"]?.rows("content") ?? []).flatMap { block -> [String] in
            if block["type"] == "tool_use" { tools[block.string("id")] = block.string("name") }
            // With `--brief`, the agent speaks to the user only through this tool.
            if block["type"] == "tool_use", block["name"] == "SendUserMessage" {
                return [block["input"]?.string("message") ?? ""]
            }
            guard block["type"] == "tool_result" else { return [] }
            let text = ContentBlocks(block["content"]).texts.joinedLines
            if block["is_error"] == true, Self.rejections.contains(where: text.hasPrefix) {
                return Self.words(in: text, after: Self.reasonLeads)
            }
            let tool = tools[block.string("tool_use_id")]
            let result = record["toolUseResult"]
            guard tool == nil || tool == "AskUserQuestion" else { return [] }
            guard let answers = result?["answers"]?.objectValue?.members else {
                return text.hasPrefix(Self.answerLead) ? Self.words(in: text, after: [":"]) : []
            }
            return answers.map { answer in
                let notes = result?["annotations"]?[answer.key]?.string("notes") ?? ""
                return Self.line(answer.key, ContentBlocks(answer.value).texts + [notes])
            }
        }
    }

    /// Returns the user's answers in the output of a call, or what the agent says to the user with a call.
    mutating func texts(inCodex item: JSONValue) -> [String] {
        let call = item.string("call_id")
        do {
            if item["type"] == "function_call", item["name"] == "request_user_input" {
                questions[call] = try JSONValue.parse(item.string("arguments")).rows("questions")
            } else if item["name"] == "request_user_input_async" || item["name"] == "send_message_to_user_async" {
                let arguments = try JSONValue.parse(item.string("arguments"))
                return [arguments.string("message")] + arguments.rows("questions").map { $0.string("title") }
            } else if let asked = questions.removeValue(forKey: call) {
                let answers = try JSONValue.parse(item.string("output"))["answers"]
                return asked.map { Self.line($0.string("question"), answers?[$0.string("id")]?.texts("answers") ?? []) }
            }
        } catch {
            // A call that failed or was cancelled has a message in place of JSON, and no answer.
        }
        return []
    }

    /// Returns the questions and answers if a block is a reply to `request_user_input_async`.
    static func answers(inCodexMessage block: String) -> String? {
        let opening = "<send_user_message_question_reply>"
        let closing = "</send_user_message_question_reply>"
        guard block.drop(while: \.isWhitespace).hasPrefix(opening) else { return nil }
        let element = WrittenText.trimmed(block)
        guard element.hasSuffix(closing) else { return nil }
        let content = WrittenText.trimmed(String(element.dropFirst(opening.count).dropLast(closing.count)))
        do {
            let json = try JSONValue.parse(content)
            let replies = json.arrayValue ?? [json]
            return replies.map { line($0.string("question"), ContentBlocks($0["answer"]).texts) }.joinedLines
        } catch {
            return content
        }
    }

    private static func line(_ question: String, _ answers: [String]) -> String {
        let answer = answers.filter { !$0.isEmpty }.joined(separator: ", ")
        return answer.isEmpty ? "" : question + " " + answer
    }

    private static func words(in text: String, after leads: [String]) -> [String] {
        guard let start = leads.compactMap({ text.firstRange(of: $0)?.upperBound }).min() else { return [] }
        let end = trailers.compactMap { text[start...].firstRange(of: $0)?.lowerBound }.min() ?? text.endIndex
        return [WrittenText.trimmed(String(text[start..<end]))]
    }
}
