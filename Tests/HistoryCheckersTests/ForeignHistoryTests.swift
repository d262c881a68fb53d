import JSON
import Testing

@testable import HistoryCheckers

/// Tests the results for complete and incomplete histories from other harnesses.
@Suite struct ForeignHistoryTests {
    private func check(_ text: String, by checker: ([Call]) -> CheckResult) throws -> CheckResult {
        let results = try HistoryImport.read(Array(text.utf8)).checkForeign { [checker($0)] }
        return try #require(results.first)
    }
    private func lists(_ text: String) throws -> CheckResult { try check(text) { ListAppendChecker.check($0) } }
    /// - Parameter value: the initial value of the registers; nil if it is not specified.
    private func registers(_ text: String, from value: JSONValue? = nil) throws -> CheckResult {
        try check(text) { calls in
            guard let value else { return RegisterHistoryChecker.checkWithUnknownInitialValue(calls) }
            return RegisterHistoryChecker.check(calls, initialValue: value)
        }
    }

    @Test("an unterminated last line is read, and a violation that truncation could explain is unknown")
    func lastLine() throws {
        let begun = """
            0 :invoke :write 1
            0 :ok :write 1
            0 :invoke :write 2
            0 :ok :write 2
            1 :invoke :read nil
            1 :ok :read 2
            1 :invoke :read nil

            """
        #expect(try registers(begun + "1 :ok :read 1\n").validity == .invalid)
        #expect(try registers(begun + "1 :ok :read 1").validity == .unknown)
        #expect(try registers(begun + "1 :ok :read nil").validity == .invalid)
        #expect(try registers(begun + "1 :ok :read 2").validity == .valid)
    }

    @Test("an operation that a process abandons before its next invocation is indeterminate")
    func beginsAgain() throws {
        let text = """
            0 :invoke :write 1
            0 :ok :write 1
            0 :invoke :write 2
            0 :invoke :read nil
            0 :ok :read 1
            1 :invoke :read nil
            1 :ok :read 2

            """
        #expect(throws: HistoryError.self) { try HistoryImport.read(Array(text.utf8)).calls() }
        #expect(try registers(text).validity == .valid)
        #expect(try registers(text.replacing(":read 2", with: ":read 3")).validity == .invalid)
    }

    @Test("a history without its start is unknown, and the result says why")
    func missingBeginning() throws {
        let text = """
            0 :ok :write 1
            1 :invoke :read nil
            1 :ok :read 1

            """
        for text in [text, text.replacing(":read 1", with: ":read 5")] {
            let result = try registers(text)
            #expect(result.validity == .unknown, "\(text)")
            #expect(result.unknownReasons.first?.text.contains("completions without an invocation") == true)
        }
    }

    @Test("transactions without invocations can be invalid but never valid")
    func onlyEnds() throws {
        let circle = """
            {:process 0, :type :ok, :value [[:append a 1] [:r b [7]]]}
            {:process 1, :type :ok, :value [[:append b 7] [:append a 2]]}
            {:process 2, :type :ok, :value [[:r a [1 2]]]}
            """
        let unnamed = (0...2).reduce(circle) { $0.replacing(":process \($1), ", with: "") }
        for text in [circle, unnamed] {
            let result = try lists(text)
            #expect(result.validity == .invalid)
            #expect(result.violations.first?.text.hasPrefix("G1c") == true)
        }
        let line = circle.replacing("[7]", with: "[]")
        #expect(try lists(line).validity == .unknown)
        // A transaction that is missing from the history may have appended the 3.
        #expect(try lists(line.replacing("[1 2]", with: "[1 2 3]")).validity == .unknown)
    }

    @Test("a register that needs an initial value of zero is unknown, and any other phantom value is invalid")
    func firstValue() throws {
        let text = """
            0 :invoke :read nil
            0 :ok :read 0
            0 :invoke :cas [0 4]
            0 :ok :cas [0 4]
            1 :invoke :write 0
            1 :ok :write 0
            1 :invoke :read nil
            1 :ok :read 0

            """
        let result = try registers(text)
        #expect(result.validity == .unknown)
        #expect(result.unknownReasons.first?.text.contains("--initial 0") == true)
        #expect(try registers(text, from: 0).validity == .valid)
        #expect(try registers(text, from: JSONValue.null).validity == .invalid)
        // An earlier read returned nil, so 9 cannot be the initial value.
        let late = """
            0 :invoke :read nil
            0 :ok :read nil
            0 :invoke :read nil
            0 :ok :read 9
            0 :invoke :write 1
            0 :ok :write 1

            """
        #expect(try registers(late).validity == .invalid)
        #expect(try registers(text.replacing("0 :ok :read 0", with: "0 :ok :read 3")).validity == .invalid)
        let failed = "0 :invoke :write 3\n0 :fail :write 3\n1 :invoke :read nil\n1 :ok :read 3\n"
        #expect(try registers(failed).validity == .invalid)
    }

    @Test("an uncertain initial value of one key does not hide a violation on another")
    func firstValueOfOneKey() throws {
        let text = """
            0 :invoke :read [1 nil]
            0 :ok :read [1 0]
            0 :invoke :write [2 5]
            0 :ok :write [2 5]
            0 :invoke :read [2 nil]
            0 :ok :read [2 5]

            """
        let result = try registers(text)
        #expect(result.validity == .unknown)
        #expect(
            result.unknownReasons.map { $0.text.hasPrefix("key 1 is linearizable with the initial value 0") } == [true])
        let broken = try registers(text.replacing(":ok :read [2 5]", with: ":ok :read [2 nil]"))
        #expect(broken.violations.map { $0.text.hasPrefix("key 2") } == [true])
    }
}
