import JSON

/// Recovery times after one kind of fault. A measure has fewer samples than there were injections if the history ended
/// before a recovery was observed.
public struct FaultRecovery: Hashable, Sendable {
    public var kind: String
    public var injections = 0
    /// The time from the injection to the completion of the first successful call invoked after it.
    public var firstSuccess = DurationQuantiles()
    /// The time from the injection to the first second with at least 80 % of the previous success rate.
    public var fullRate = DurationQuantiles()
    /// The longest period before the next fault in which clients sent requests and none succeeded.
    public var longestGap = DurationQuantiles()

    var json: JSONValue {
        [
            "injections": .integer(Int64(injections)), "first_success_ms": firstSuccess.json,
            "full_rate_ms": fullRate.json, "longest_gap_ms": longestGap.json,
        ]
    }
}

/// Measures how long clients waited after each fault.
///
/// Every nemesis event counts as one injection, at the time when it took effect. The event's function names the kind of
/// fault; healing is also a kind.
///
/// Time without client requests does not count as waiting. `ProgressChecker` has the limits that a cluster must keep.
public enum AvailabilityChecker {
    /// Measures the recovery from every fault.
    /// - Parameters:
    ///   - events: the whole history, so that event positions match those of other checkers.
    ///   - ignoredKinds: nemesis events that are not faults, such as status polls of the nodes.
    /// - Returns: the result, and the recoveries sorted by kind.
    public static func check(
        _ events: [Event], ignoredKinds: Set<String> = []
    ) -> (result: CheckResult, recoveries: [FaultRecovery]) {
        var result = CheckResult("availability", subject: .measurement)
        let calls: [Call]
        do throws(HistoryError) { calls = try Call.pair(events) } catch {
            result.markUnknown(error.description)
            return (result, [])
        }
        let requests = calls.filter { $0.function != WebhookChecker.eventFunction }
        let timeline = SuccessTimeline(events, requests)
        let faults = events.indices.filter {
            events[$0].process == Event.nemesis && !ignoredKinds.contains(events[$0].function)
        }
        var samples: [String: [Sample]] = [:]
        for (number, position) in faults.enumerated() {
            let (fault, next) = (events[position], number + 1 < faults.count ? events[faults[number + 1]] : nil)
            let sample = Sample(
                firstSuccess: timeline.firstSuccess(after: position, fault.nanoseconds),
                fullRate: timeline.fullRate(after: fault.nanoseconds),
                longestGap: timeline.longestGap(from: fault.nanoseconds, until: next?.nanoseconds ?? .max))
            samples[fault.function, default: []].append(sample)
        }
        let recoveries = samples.keys.sorted().map { recovery($0, samples[$0] ?? []) }
        addStatistics(requests, recoveries, &result)
        return (result, recoveries)
    }

    private struct Sample {
        var firstSuccess: Int64?
        var fullRate: Int64?
        var longestGap: Int64?
    }

    private static func recovery(_ kind: String, _ samples: [Sample]) -> FaultRecovery {
        FaultRecovery(
            kind: kind, injections: samples.count,
            firstSuccess: DurationQuantiles(samples.compactMap(\.firstSuccess)),
            fullRate: DurationQuantiles(samples.compactMap(\.fullRate)),
            longestGap: DurationQuantiles(samples.compactMap(\.longestGap)))
    }

    private static func addStatistics(_ calls: [Call], _ recoveries: [FaultRecovery], _ result: inout CheckResult) {
        let functions = Dictionary(grouping: calls, by: \.function).mapValues { calls -> JSONValue in
            let count = { (outcome: Call.Outcome) in JSONValue.integer(Int64(calls.count { $0.outcome == outcome })) }
            return ["ok": count(.ok), "fail": count(.fail), "unknown": count(.unknown)]
        }
        result.statistics.append(("operations", .object(JSONObject(functions.map { ($0.key, $0.value) }))))
        let latencies = calls.filter { $0.outcome == .ok }.compactMap { call in
            call.endedNanoseconds.map { $0 - call.invokedNanoseconds }
        }
        result.statistics.append(("latency_ms", DurationQuantiles(latencies).json))
        result.statistics.append(("faults", .object(JSONObject(recoveries.map { ($0.kind, $0.json) }))))
    }
}
