import Randomness
import Testing

@testable import Mining

/// Tests how `mine` reads the fields at the start of a note.
struct FrontMatterTests {
    private func fields(_ text: String) -> FrontMatter { FrontMatter(text.split(separator: "\n")) }

    @Test(arguments: [
        ("title: >-\n  Why we left\n  the monolith\ntags: [a]", "Why we left the monolith"),
        ("title: |2+ # kept\n  Plan:\n  - one", "Plan: - one"),
        ("title: Why we left\n  the monolith", "Why we left the monolith"),
        ("title:\n  Why we left\n  the monolith", "Why we left the monolith"),
        ("title: 'Plan: it''s\n  long'", "Plan: it's long"),
        (#"title: "Caf\xE9 \u65E5\"# + "\n" + #"  \ \"two\"" # comment"#, "Café 日 \"two\""),
        ("title: ! 'Plan: one'", "Plan: one"),
        ("title: &id001 Plan", "Plan"),
        ("title: Why we left\n  - part two", "Why we left - part two"),
        (#""title": "C:\new\temp""#, #"C:\new\temp"#),
        ("title: ! Important", "! Important"),
        ("author:\n  title: Dr\ntags:\n- a: b\nTitle: Plan\ntitle: Other", "Plan"),
        ("title: Plan\n  # comment", "Plan"),
        ("title: Plan\n  date: 2024-03-09", "Plan"),
        ("title: Plan: part 2, issue #12", "Plan: part 2, issue #12"),
        ("title: [WIP] *Plan*", "[WIP] *Plan*"),
        (#"title: "Plan" for May"#, #""Plan" for May"#),
        (#"title: "C:\Users""#, #"C:\Users"#),
    ])
    func `a title is read as libraries write it and as people type it`(text: String, title: String) {
        #expect(fields(text)["title"] == title)
        #expect(!fields(text).isUnreadable("title"))
    }

    @Test(arguments: [
        "title:\n- a\n- b", "title:\n  en: Plan\n  de: Plan", "title: *id001", "title: \"Plan\n  for May",
    ])
    func `a value that is no text is left out`(text: String) {
        #expect(fields(text)["title"] == nil)
        #expect(fields(text).isUnreadable("title"))
    }

    @Test(arguments: ["title:", "title: ''", "title: >-", "title: null", "other: Plan"])
    func `an empty title is absent`(text: String) {
        #expect(fields(text)["title"] == nil)
        #expect(!fields(text).isUnreadable("title"))
    }

    @Test(arguments: UInt64(1)...20)
    func `any words survive quoting and folding`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let words = ["a", "b:", "#c", "-", "'", "\"", "\\", "\\n", "é", "e\u{301}", "日本", ">", "|", "*id1", "!"]
        for _ in 0..<50 {
            let chosen = (0...random.next(below: 8)).map { _ in words[random.next(below: words.count)] }
            func folded(_ escape: (String) -> String) -> String {
                chosen.dropFirst().reduce(escape(chosen[0])) {
                    $0 + (random.next(below: 3) == 0 ? "\n  " : " ") + escape($1)
                }
            }
            let styles = [
                ">-\n  " + folded { $0 },
                "'" + folded { $0.replacing("'", with: "''") } + "'",
                "\"" + folded { $0.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"") } + "\"",
            ]
            for value in styles {
                #expect(fields("title: \(value)\ndate: x")["title"] == chosen.joined(separator: " "), "\(value)")
            }
        }
    }
}
