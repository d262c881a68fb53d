import Testing

@testable import MCPRelay

/// Lists and verdicts are read from a language model's reply without its markup.
struct ModelReplyTests {
    @Test(arguments: [
        "deploy\nops", "1. deploy\n- **ops**", "**Here are the tags:**\n\n* `deploy`\n2) #ops.", "deploy, ops",
        "```json\n[\"deploy\", \"ops\"]\n```",
        "Here you are:\n```json\n{\"note\": \"two\", \"tags\": [\"deploy\", \"ops\"]}\n```", "```\ndeploy\nops\n```",
    ])
    func `a list loses its markup`(reply: String) { #expect(ModelReply(reply).items == ["deploy", "ops"]) }

    @Test func `punctuation that belongs to an item stays`() {
        let items = ["c#", "c++", ".net", "3.5 turbo", "2026", "blue-green", "snake_case"]
        #expect(ModelReply(items.joined(separator: "\n")).items == items)
    }

    @Test(
        arguments: [
            ("```text\nOne. Two.\n```", "One. Two."), ("```json\r\n{\"summary\": \"One.\"}\r\n```", "One."),
            (#"{"summary": "One.", "more": "Two."}"#, nil), ("```\n```", nil), ("[1] is first.", "[1] is first."),
            ("Set ```{\"a\": \"b\"}``` first.", "Set ```{\"a\": \"b\"}``` first."),
        ] as [(String, String?)])
    func `a summary loses its wrapping and none of its text`(reply: String, paragraph: String?) {
        #expect(ModelReply(reply).paragraph == paragraph)
    }

    @Test(arguments: [
        ("\n<think>Yes? Hm.</think>\n\nNo", "", "No"), ("Yes? Hm.\n</think>\nNo", "", "No"), ("<think>Yes", "", ""),
        ("Replies end with </think> now.", "1. </think>", "Replies end with </think> now."),
    ])
    func `reasoning is not part of the answer`(reply: String, question: String, answer: String) {
        #expect(ModelReply.withoutReasoning(reply, to: question) == answer)
    }

    @Test func `a verdict is yes, no or missing`() {
        #expect(ModelReply("**Yes**, they contradict each other.").verdict == true)
        #expect(ModelReply("Answer: _no_").verdict == false)
        #expect(ModelReply("```json\n{\"reason\": \"No overlap at all\", \"answer\": \"yes\"}\n```").verdict == true)
        #expect(ModelReply(#"{"contradict": false}"#).verdict == false)
        for reply in [#"{"a": true, "b": false}"#, "Not sure.", "Yesterday's note differs.", "?"] {
            #expect(ModelReply(reply).verdict == nil)
        }
    }
}
