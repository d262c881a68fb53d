import JSON
import StoreAccess

/// What was said in the content of a session's message, without unknown blocks and those that the client inserted.
struct SessionBlocks {
    private static let knownTypes: Set = [
        "", "text", "input_text", "output_text", "image", "input_image", "document", "thinking", "redacted_thinking",
        "tool_use", "tool_result",
    ]

    let text: String
    /// Why the message is left out if it has no text.
    let omission: Omission
    let hasTool: Bool

    init(_ content: JSONValue?, by speaker: String, isFromCodex: Bool) {
        let all = content?.arrayValue ?? [content ?? .null]
        let known = all.filter { Self.knownTypes.contains($0.string("type")) }
        let blocks = ContentBlocks(.array(known), documents: ["plan"])
        let typed = { (block: String) in
            UserReplies.answers(inCodexMessage: block) ?? TypedText.of(block, isFromCodex: isFromCodex)
        }
        let said = speaker == "user" ? blocks.texts.map(typed) : blocks.texts
        text = said.joinedLines
        hasTool = blocks.omission == .tool
        if content == nil || known.count < all.count {
            omission = .unknown
        } else {
            omission = said == blocks.texts ? blocks.omission : .hidden
        }
    }
}
