import HistoryCheckers
/// Histories from files: ours have to be whole, those of others need not.
import JSON
import Testing

@testable import Harness

@Suite struct HistoryJudgesTests {
    private let judges = HistoryJudges(workload: RegisterWorkload())

    @Test func `only a history of our own contradicts itself when it lacks a part`() {
        let events = [Event(process: 0, nanoseconds: 1, kind: .ok, function: "read", key: "a", value: 1)]
        #expect(judges.judge(events).judgements.overallResult == .invalid)
        #expect(judges.judgeForeign(RunHistory(events: events)).overallResult == .unknown)
    }

    @Test func `what the registers of others held at first can be said`() throws {
        let text = """
            0 :invoke :read nil
            0 :ok :read 0
            0 :invoke :write 1
            0 :ok :write 1

            """
        let history = try HistoryImport.read(Array(text.utf8))
        #expect(judges.judgeForeign(history).overallResult == .unknown)
        #expect(judges.judgeForeign(history, initialValue: 0).overallResult == .valid)
        #expect(judges.judgeForeign(history, initialValue: JSONValue.null).overallResult == .invalid)
    }
}
