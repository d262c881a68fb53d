import HistoryCheckers
import JSON
import Testing

@testable import Harness

/// Tests checking histories from files. Our own must be complete, whereas foreign ones need not be.
@Suite struct CheckerSuiteTests {
    private let suite = CheckerSuite(workload: RegisterWorkload())

    @Test func `an unpaired completion is invalid in our history and unknown in a foreign one`() {
        let events = [Event(process: 0, nanoseconds: 1, kind: .ok, function: "read", key: "a", value: 1)]
        #expect(suite.check(events).judgements.overallValidity == .invalid)
        #expect(suite.checkForeign(RunHistory(events: events)).overallValidity == .unknown)
    }

    @Test func `the initial register value of a foreign history can be specified`() throws {
        let text = """
            0 :invoke :read nil
            0 :ok :read 0
            0 :invoke :write 1
            0 :ok :write 1

            """
        let history = try HistoryImport.read(Array(text.utf8))
        #expect(suite.checkForeign(history).overallValidity == .unknown)
        #expect(suite.checkForeign(history, initialValue: 0).overallValidity == .valid)
        #expect(suite.checkForeign(history, initialValue: JSONValue.null).overallValidity == .invalid)
    }
}
