import Testing

@testable import MCPRelay

/// Lists and verdicts are read from a language model's reply without its markup.
struct ModelReplyTests {
    @Test(arguments: [
        "deploy\nops", "1. deploy\n- **ops**", "**Here are the tags:**\n\n* `deploy`\n2) #ops.", "deploy, ops",
        "```json\n[\"deploy\", \"ops\"]\n```",
    ])
    func `a list loses its markup`(reply: String) { #expect(ModelReply(reply).items == ["deploy", "ops"]) }

    @Test func `punctuation that belongs to an item stays`() {
        let items = ["c#", "c++", ".net", "3.5 turbo", "2026", "blue-green", "snake_case"]
        #expect(ModelReply(items.joined(separator: "\n")).items == items)
    }

    @Test func `a verdict is yes, no or missing`() {
        #expect(ModelReply("**Yes**, they contradict each other.").verdict == true)
        #expect(ModelReply("Answer: _no_").verdict == false)
        for reply in ["Not sure.", "Yesterday's note differs.", "?"] { #expect(ModelReply(reply).verdict == nil) }
    }
}
