import HistoryCheckers
import JSON
import Testing

/// Tests the recovery measurements and the violations of the availability checker.
struct AvailabilityCheckerTests {
    private static let millisecond: Int64 = 1_000_000

    /// Generates the events of one client that sends a request every 10 ms and gets a response after 2 ms. Requests
    /// fail during `outages`, which are in milliseconds.
    private func events(
        until end: Int64 = 20_000, outages: [Range<Int64>] = [], idle: Range<Int64> = 0..<0, faults: [(Int64, String)]
    ) -> [Event] {
        var events: [Event] = []
        for time in stride(from: Int64(0), to: end, by: 10) where !idle.contains(time) {
            let isDown = outages.contains { $0.contains(time) }
            events.append(
                Event(process: 1, nanoseconds: time * Self.millisecond, kind: .invoke, function: "write", value: 1))
            events.append(
                Event(
                    process: 1, nanoseconds: (time + 2) * Self.millisecond, kind: isDown ? .fail : .ok,
                    function: "write"))
        }
        for (time, kind) in faults {
            events.append(
                Event(process: Event.nemesis, nanoseconds: time * Self.millisecond, kind: .info, function: kind))
        }
        return events.enumerated().sorted { ($0.element.nanoseconds, $0.offset) < ($1.element.nanoseconds, $1.offset) }
            .map(\.element)
    }

    @Test(arguments: [100, 500, 1_500, 4_000] as [Int64])
    func `recovery times match the length of an outage`(length: Int64) throws {
        let outages = [5_000..<(5_000 + length), 15_000..<(15_000 + 2 * length)]
        let (result, recoveries) = AvailabilityChecker.check(
            events(until: 30_000, outages: outages, faults: [(4_999, "kill"), (14_999, "kill"), (9_999, "restart")]))
        #expect(result.validity == .valid)
        #expect(recoveries.map(\.kind) == ["kill", "restart"])
        let kill = recoveries[0]
        #expect(kill.injections == 2)
        // Measured from the fault to the response to the first call after the outage.
        #expect(kill.firstSuccess.p50 == (length + 3) * Self.millisecond)
        #expect(kill.firstSuccess.maximum == (2 * length + 3) * Self.millisecond)
        #expect(kill.longestGap.maximum == (2 * length + 2) * Self.millisecond)
        // A second with 80 % of the successes can start 200 ms before the outage ends.
        let full = try #require(kill.fullRate.p50)
        #expect(abs(full - max(0, length - 200) * Self.millisecond) < 20 * Self.millisecond)
        #expect(recoveries[1].firstSuccess.maximum == 3 * Self.millisecond)
        #expect(recoveries[1].fullRate.maximum == 0)
    }

    @Test func `an outage of any length is only measured`() {
        let (result, recoveries) = AvailabilityChecker.check(
            events(outages: [5_000..<7_000], faults: [(4_999, "kill")]))
        #expect(result.subject == .measurement)
        #expect(result.validity == .valid)
        #expect(recoveries[0].longestGap.maximum == 2_002 * Self.millisecond)
    }

    /// An idle generator and the end of the run are not outages, but a client that waits without success is.
    @Test func `only time with pending requests counts as an outage`() {
        let resting = events(idle: 5_000..<9_000, faults: [(4_999, "kill"), (25_000, "kill")])
        #expect(AvailabilityChecker.check(resting).recoveries[0].longestGap.maximum ?? 0 < 500 * Self.millisecond)

        var waiting = events(until: 5_000, faults: [(4_999, "kill")])
        waiting.append(Event(process: 1, nanoseconds: 5_000 * Self.millisecond, kind: .invoke, function: "write"))
        waiting.append(Event(process: 1, nanoseconds: 9_000 * Self.millisecond, kind: .info, function: "write"))
        let recoveries = AvailabilityChecker.check(waiting).recoveries
        #expect(recoveries[0].longestGap.maximum == 4_000 * Self.millisecond)
        #expect(recoveries[0].firstSuccess.count == 0, "there was none")
    }

    /// Neither watch events nor status polls of the nodes are evidence about availability.
    @Test func `watch events and ignored nemesis events are not counted`() {
        var history = events(until: 8_000, outages: [5_000..<7_000], faults: [(4_999, "kill"), (5_500, "status")])
        let middle = history.firstIndex { $0.nanoseconds > 6_000 * Self.millisecond } ?? 0
        for kind in [Event.Kind.ok, .invoke] {
            let arrival = Event(process: -2, nanoseconds: 6_000 * Self.millisecond, kind: kind, function: "event")
            history.insert(arrival, at: middle)
        }
        let (result, recoveries) = AvailabilityChecker.check(history, ignoredKinds: ["status"])
        #expect(recoveries.map(\.kind) == ["kill"])
        #expect(recoveries[0].firstSuccess.maximum == 2_003 * Self.millisecond)
        #expect(recoveries[0].longestGap.maximum == 2_002 * Self.millisecond)
        #expect(result.statistics.contains { $0.name == "operations" && $0.value["event"] == nil })
    }

    @Test func `the statistics include operation counts and latencies`() {
        let (result, _) = AvailabilityChecker.check(events(until: 1_000, outages: [0..<100], faults: []))
        let facts = JSONObject(result.statistics.map { ($0.name, $0.value) })
        #expect(facts["operations"]?["write"] == ["ok": 90, "fail": 10, "unknown": 0])
        #expect(facts["latency_ms"] == ["p50": 2.0, "p99": 2.0, "max": 2.0])
    }
}
