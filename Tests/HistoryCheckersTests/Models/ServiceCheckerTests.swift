import HistoryCheckers
import JSON
import Testing

/// Tests the checkers of progress and of honest health on histories of two nodes and 30 seconds.
@Suite struct ServiceCheckerTests {
    /// - Parameters:
    ///   - down: The nodes that serve nothing from second 5 on.
    ///   - alarm: The seconds in which all nodes report `state`, and those in `unready` are not ready.
    ///   - pause: The seconds at which the fault ends and begins again.
    private func history(
        down: [String] = [], alarm: Range<Int> = 13..<30, state: String = "healthy", unready: [String] = [],
        elections: Int = 0, failures: [JSONValue] = [], pause: (from: Int, to: Int)? = nil
    ) throws -> ServiceHistory {
        var events: [Event] = []
        func add(_ function: String, _ second: Int, _ value: JSONValue) {
            let time = Int64(second) * 1_000_000_000
            events.append(
                Event(process: Event.nemesis, nanoseconds: time, kind: .info, function: function, value: value))
        }
        add("slow-disks", 0, ["phase": "start"])
        for second in 0..<30 {
            if second == pause?.from { add("end-slow-disks", second, ["phase": "stop"]) }
            if second == pause?.to { add("slow-disks", second, ["phase": "start"]) }
            for node in ["n1", "n2"] {
                let isServed = second < 5 || !down.contains(node)
                let began = JSONValue.integer(Int64(second) * 1_000_000_000)
                add("probe", second, ["node": .string(node), "began": began, "served": .bool(isServed)])
                let reported = JSONValue.string(alarm.contains(second) ? state : "healthy")
                let ready = JSONValue.bool(!alarm.contains(second) || !unready.contains(node))
                let term = JSONValue.integer(Int64(min(second, elections)))
                add("health", second, ["node": .string(node), "state": reported, "ready": ready, "term": term])
            }
        }
        add(
            "end-slow-disks", 30,
            ["phase": "stop", "detail": ["serving": ["n1"]], "evidence": ["failures": .array(failures)]])
        return try #require(ServiceHistory(events))
    }

    @Test func `progress needs writes on the named nodes, few elections and no failure`() throws {
        #expect(try ProgressChecker.check(history(down: ["n2"], elections: 3)).validity == .valid)
        #expect(try ProgressChecker.check(history(down: ["n1"])).validity == .invalid)
        #expect(try ProgressChecker.check(history(elections: 4)).validity == .invalid)
        #expect(try ProgressChecker.check(history(failures: ["a lease was lost"])).validity == .invalid)
    }

    @Test func `an outage must be reported in full and in time`() throws {
        let both = ["n1", "n2"]
        #expect(try HealthChecker.check(history(down: both, state: "unavailable", unready: both)).validity == .valid)
        #expect(try HealthChecker.check(history(down: ["n2"], state: "degraded", unready: ["n2"])).validity == .valid)
        #expect(try HealthChecker.check(history(down: both, state: "degraded", unready: both)).validity == .invalid)
        #expect(try HealthChecker.check(history(down: ["n2"], state: "degraded")).validity == .invalid)
        #expect(try HealthChecker.check(history(down: ["n2"], unready: ["n2"])).validity == .invalid)
        let late = try history(down: both, alarm: 20..<30, state: "unavailable", unready: both)
        #expect(HealthChecker.check(late).validity == .invalid)
    }

    @Test func `a fault that follows another at once is a new outage`() throws {
        func validity(alarmFrom second: Int, pause: (Int, Int)) throws -> CheckResult.Validity {
            let run = try history(down: ["n2"], alarm: second..<30, state: "degraded", unready: ["n2"], pause: pause)
            return HealthChecker.check(run).validity
        }
        #expect(try validity(alarmFrom: 20, pause: (12, 12)) == .valid)
        #expect(try validity(alarmFrom: 26, pause: (12, 12)) == .invalid)
        #expect(try validity(alarmFrom: 20, pause: (12, 14)) == .invalid)
    }

    @Test func `a lasting false alarm fails, and a short one does not`() throws {
        #expect(try HealthChecker.check(history(state: "degraded")).validity == .invalid)
        #expect(try HealthChecker.check(history(unready: ["n1"])).validity == .invalid)
        #expect(try HealthChecker.check(history(alarm: 10..<12, state: "unavailable")).validity == .valid)
    }
}
