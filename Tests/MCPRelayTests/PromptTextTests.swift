import Mining
import Randomness
import Testing

@testable import MCPRelay

/// Which parts of a message count as the user's words.
struct PromptTextTests {
    private static func noise(_ random: inout SplitMix64, count: Int) -> String {
        let all = ["<", ">", "</", "<b>", "</b>", "\n", "\r\n", " ", "é", "😀", "word ", "```", "12:00", "<command-"]
        return (0..<count).map { _ in random.pick(all) }.joined()
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `inserted elements go whatever they hold, and typed text stays`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func element(_ name: String) -> String { "<\(name) a=\"b\">\(Self.noise(&random, count: 20))</\(name)>\n" }
        #expect(TypedText.of(element("skill") + element("other"), isFromCodex: true) == "")
        #expect(TypedText.of(element("new-notice"), isFromCodex: false) == "")
        let (markup, typed) = (element("div"), "Fix " + element("system-reminder"))
        #expect(TypedText.of(markup, isFromCodex: false) == markup)
        #expect(TypedText.of(markup + "Why?", isFromCodex: true) == markup + "Why?")
        #expect(
            TypedText.of(element("system-reminder") + typed + element("task-notification"), isFromCodex: false) == typed
        )
    }

    @Test(arguments: 0..<10 as Range<UInt64>)
    func `prose survives between pastes, and any prompt is cut between characters`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let log = (0..<20 + random.next(below: 300)).map { "12:00:\($0) [worker] job=\($0) failed\n" }.joined()
        let prose = String(repeating: "Please deploy the shop. ", count: 1 + random.next(below: 50))
        let short = PromptText.withoutPastes(log + prose + "\n```\na\nplain words\nb\n```\n" + log)
        #expect(short.contains(prose) && !short.contains("plain") && short.utf8.count < prose.utf8.count + 200)
        let any = PromptText.withoutPastes(TypedText.of(Self.noise(&random, count: 5_000), isFromCodex: true))
        #expect(any.utf8.count <= PromptText.bytesMax && !any.contains("\u{FFFD}"))
    }
}
