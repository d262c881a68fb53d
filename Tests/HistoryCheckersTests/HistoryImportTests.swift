import JSON
import Testing

@testable import HistoryCheckers

/// Tests importing histories in each of the three supported formats.
@Suite struct HistoryImportTests {
    private func read(_ text: String, hasKeys: Bool? = nil) throws -> RunHistory {
        try HistoryImport.read(Array(text.utf8), hasKeys: hasKeys)
    }

    @Test("JSON lines are imported whether complete or truncated")
    func jsonLines() throws {
        let events = [
            Event(process: 0, nanoseconds: 1, kind: .invoke, function: "read", key: "a"),
            Event(process: 0, nanoseconds: 2, kind: .ok, function: "read", key: "a", value: 4),
        ]
        let bytes =
            RunHistory.headerLine(JSONObject([("seed", 1)])) + RunHistory.eventLine(events[0], number: 0)
            + RunHistory.eventLine(events[1], number: 1)
        let whole = try HistoryImport.read(bytes)
        #expect(whole.events == events && whole.header["seed"] == 1)
        #expect(try HistoryImport.read(bytes.dropLast()).events == events)
        #expect(try HistoryImport.read(bytes.dropLast(3)).events == [events[0]])
    }

    @Test("EDN is read as lines, as one vector, and as records")
    func edn() throws {
        let maps = [
            "{:process 0, :type :invoke, :f :cas, :value [1 2], :time 10, :index 0}",
            "{:process :nemesis, :type :info, :f :kill, :value nil, :time 11, :index 1}",
            "{:process 0, :type :fail, :f :cas, :value [1 2], :time 12, :index 2, :error [:mismatch 5]}",
        ]
        let lines = try read(maps.joined(separator: "\n"))
        #expect(lines.events.map(\.process) == [0, Event.nemesis, 0])
        #expect(lines.events[2].error == "[\"mismatch\",5]" && lines.events[2].value == [1, 2])
        #expect(try read("[" + maps.joined(separator: "\n ") + "]").events == lines.events)
        #expect(try read(maps.map { "#jepsen.history.Op" + $0 }.joined(separator: "\n")).events == lines.events)
        #expect(try read(maps.joined(separator: "\n").dropLast(20) + "").events == Array(lines.events[..<2]))
    }

    @Test("key-value pairs are detected, and a cas argument is not mistaken for one")
    func keys() throws {
        func line(_ type: String, _ function: String, _ value: String) -> String {
            "{:process 0 :type :\(type) :f :\(function) :value \(value)}\n"
        }
        let keyed =
            line("invoke", "write", "[5 1]") + line("ok", "write", "[5 1]") + line("invoke", "cas", "[5 [1 2]]")
            + line("info", "cas", "nil") + line("invoke", "read", "[\"x\" nil]") + line("ok", "read", "[\"x\" 3]")
        let events = try read(keyed).events
        #expect(events.map(\.key) == ["5", "5", "5", "5", "x", "x"])
        #expect(events.map(\.value) == [1, 1, [1, 2], .null, .null, 3])
        let plain = line("invoke", "cas", "[1 2]") + line("ok", "cas", "[1 2]") + line("invoke", "read", "nil")
        #expect(try read(plain).events.allSatisfy { $0.key == nil })
        #expect(try read(line("invoke", "add", "[1 2]")).events[0].key == nil)
        #expect(try read(line("invoke", "add", "[1 2]"), hasKeys: true).events[0].key == "1")
    }

    private let log = """
        INFO  jepsen.core - Running test
        INFO  jepsen.util - 0\t:invoke\t:write\t1
        INFO  jepsen.util - :nemesis\t:info\t:start\tCut off {:n1 #{:n2}}
        INFO  jepsen.util - 0\t:ok\t:write\t1
        INFO  jepsen.util - 1\t:invoke\t:cas\t[1 2]
        INFO  jepsen.util - 1\t:info\t:cas\t:timed-out
        2 :invoke :read nil
        2 :fail   :read :timed-out
        1 :invoke :read nil
        1 :ok     :read 2

        """

    @Test("a register test log is imported and unrelated lines are skipped")
    func registerLog() throws {
        let history = try read(log)
        #expect(history.events.count == 9)
        #expect(history.events[1].process == Event.nemesis)
        #expect(history.events[4].error == "timed-out" && history.events[4].value.isNull)
        let calls = try history.calls()
        #expect(calls.map(\.outcome) == [.ok, .unknown, .fail, .ok])
        #expect(calls[1].input == [1, 2] && calls[3].output == 2)
        #expect(RegisterHistoryChecker.check(calls).validity == .valid)
        #expect(
            RegisterHistoryChecker.check(try read(log.replacing(":read 2", with: ":read 3")).calls()).validity
                == .invalid)
        // An unterminated last line is read, but its value may be truncated.
        let cut = try read(String(log.dropLast()))
        #expect(cut.events == history.events && cut.lastValueMayBeTruncated && !history.lastValueMayBeTruncated)
        #expect(try read(String(log.dropLast(2))).events.count == 8)
    }

    @Test("key-value pairs are detected in a register log without false positives")
    func registerLogKeys() throws {
        let keyed = """
            0 :invoke :write [1 5]
            0 :ok :write [1 5]
            0 :invoke :write [2 6]
            0 :ok :write [2 6]
            1 :invoke :cas [1 [5 7]]
            1 :info :cas :timed-out
            2 :invoke :read [1 nil]
            2 :ok :read [1 5]

            """
        let history = try read(keyed)
        #expect(history.events.map(\.key) == ["1", "1", "2", "2", "1", "1", "1", "1"])
        #expect(history.events[4].value == [5, 7] && history.events[7].value == 5)
        #expect(RegisterHistoryChecker.check(try history.calls()).validity == .valid)
        let swap = "0 :invoke :cas [1 4]\n"
        for plain in [swap, swap + "1 :invoke :write 3\n", swap + "1 :invoke :read nil\n", "1 :invoke :read nil\n"] {
            #expect(try read(plain).events.allSatisfy { $0.key == nil }, "\(plain)")
        }
    }

    @Test("transactions need no function name, and a completion without a value matches its invocation")
    func namelessTransactions() throws {
        let text = """
            {:process 1, :index 1, :type :invoke, :value [[:r x] [:append y 1]]}
            {:process 2, :index 2, :type :invoke, :value [[:append x 2]]}
            {:process 2, :index 3, :type :info, :value nil}
            {:process 1, :index 4, :type :ok, :value [[:r x [2]] [:append y 1]]}
            {:type :invoke, :value [[:r y nil]]}
            {:type :ok, :value [[:r y [1]]]}
            """
        let history = try read(text)
        let calls = try history.calls()
        #expect(calls.map(\.function) == ["txn", "txn", "txn"] && calls.map(\.outcome) == [.ok, .unknown, .ok])
        #expect(ListAppendChecker.check(calls).validity == .valid)
        let lost = try read(text.replacing("[:r y [1]]", with: "[:r y []]")).calls()
        #expect(ListAppendChecker.check(lost).validity == .invalid)
        // Clojure prints an absent field as nil.
        #expect(try read(text.replacing(":type", with: ":f nil, :type")).events == history.events)
        #expect(throws: HistoryError.self) { try read("{:process 1, :type :invoke, :value 3}") }
    }

    @Test("the appends of a transaction with a malformed response still count")
    func unreadableAnswer() throws {
        let text = """
            {:process 1, :type :invoke, :f :txn, :value [[:r x] [:append x 1]]}
            {:process 1, :type :ok, :f :txn, :value nil}
            {:process 1, :type :invoke, :f :txn, :value [[:r x]]}
            {:process 1, :type :ok, :f :txn, :value [[:r x [1]]]}
            """
        #expect(ListAppendChecker.check(try read(text).calls()).validity == .unknown)
    }

    @Test("a single value is parsed from EDN or JSON")
    func value() throws {
        let cases: [(String, JSONValue)] = [
            ("0", 0), ("nil", .null), ("null", .null), ("\"a b\"", "a b"), (":free", "free"), (" [1 2] ", [1, 2]),
        ]
        for (text, value) in cases { #expect(try HistoryImport.value(text) == value, "\(text)") }
        for text in ["", "1 2", "["] {
            #expect(throws: HistoryError.self, "\(text)") { try HistoryImport.value(text) }
        }
    }

    @Test("input that is not a history is rejected")
    func refusals() {
        for text in ["", "nothing of the kind\n", "{:a 1}", "{\"p\":0}\n", "[1 2]", "{:type :ok"] {
            #expect(throws: HistoryError.self, "\(text)") { try read(text) }
        }
    }
}
