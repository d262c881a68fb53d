import JSON
import Testing

@testable import HistoryCheckers

/// Tests parsing and writing EDN, the notation of Jepsen's histories.
@Suite struct EDNTests {
    private func parse(_ text: String) throws -> JSONValue? {
        var parser = EDNParser(Array(text.utf8))
        return try parser.next()?.json
    }

    @Test("every type of EDN value is parsed")
    func values() throws {
        let cases: [(String, JSONValue)] = [
            ("nil", .null), ("true", true), ("false", false), ("-12", -12), ("+3", 3), ("12N", 12), ("1.5", 1.5),
            ("2.5M", 2.5), ("1e3", 1000.0), ("\"a\\n\\\"b\\u00e9\\uD83D\\uDE00\"", "a\n\"b\u{e9}\u{1F600}"),
            (":timed-out", "timed-out"), (":a/b", "a/b"), ("symbol", "symbol"), ("\\a", "a"), ("\\newline", "\n"),
            ("\\(", "("), ("[1, 2 [3]]", [1, 2, [3]]), ("(1 2)", [1, 2]), ("#{4}", [4]), ("##Inf", "Inf"),
            ("{:a 1, \"b\" nil 3 [4]}", ["a": 1, "b": .null, "3": [4]]), ("#inst \"2026\"", "2026"),
            ("#jepsen.history.Op{:f :read}", ["f": "read"]), ("; a comment\n #_ [skipped] #_ #_ 1 2 7", 7),
            ("18446744073709551615N", .unsigned(.max)), ("99999999999999999999999N", "99999999999999999999999"),
        ]
        for (text, value) in cases { #expect(try parse(text) == value, "\(text)") }
    }

    @Test("invalid EDN is rejected with its line number")
    func refusals() {
        for text in [
            "[1 2", "{:a}", ")", "\"open", "#tag", "\\", "\"\\uzz\"", "#", String(repeating: "[", count: 1_000),
        ] {
            #expect(throws: HistoryError.self, "\(text)") { try parse(text) }
        }
        #expect(throws: HistoryError("line 3: unexpected ]")) { try parse("\n\n]") }
    }

    @Test("events survive a round trip through EDN")
    func roundTrip() throws {
        var events = [
            Event(
                process: Event.nemesis, nanoseconds: 5, kind: .info, function: "start-partition",
                value: ["n1": [1, 2.5]]),
            Event(
                process: 7, nanoseconds: 6, kind: .info, function: "write", key: "a \"key\"", value: "text\u{1}\\",
                node: "n2", error: "timed out, \"somehow\"", index: 12),
            Event(process: 8, nanoseconds: 7, kind: .fail, function: "an odd name", value: .unsigned(.max)),
            Event(
                process: 9, nanoseconds: 8, kind: .invoke, function: "txn",
                value: [["append", 1, 2], ["r", 1, .null]]),
        ]
        let text = String(decoding: RunHistory(events: events).edn(), as: UTF8.self)
        #expect(text.contains(":value [[:append 1 2] [:r 1 nil]]"))
        #expect(try HistoryImport.read(Array(text.utf8), hasKeys: false).events[3] == events[3])
        // The second event has a key, which the importer detects only if all operations have one.
        var read = try HistoryImport.read(Array(text.utf8)).events
        #expect(read[1].value == ["a \"key\"", "text\u{1}\\"])
        read[1].key = events[1].key
        read[1].value = events[1].value
        #expect(read == events)
        var run = RegisterRun(seed: 3, operationCount: 100)
        run.run.unknownPerThousand = 100
        run.keyCount = 4
        events = run.run.operationCount > 0 ? run.events() : []
        #expect(try HistoryImport.read(RunHistory(events: events).edn()).events == events)
        var lists = ListAppendRun(seed: 4)
        events = lists.events()
        #expect(try HistoryImport.read(RunHistory(events: events).edn()).events == events)
    }
}
