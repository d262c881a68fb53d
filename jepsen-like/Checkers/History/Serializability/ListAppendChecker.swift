import JSON

/// Checks that transactions that append to lists and read them are strictly serializable.
///
/// The method is Elle's (Kingsbury and Alvaro 2020). Appended values are unique, so each read reveals the version order
/// of its key. The dependencies between transactions can then be inferred exactly, and an anomaly is a cycle among
/// them.
///
/// The result is unknown if the appends are not unique.
public enum ListAppendChecker {
    /// Infers the version orders and reports the anomalies in them and in the dependency graph.
    /// - Parameter calls: `txn` operations only; see `ListAppendHistory`.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("list-append")
        let isAscending = calls.indices.dropFirst().allSatisfy { calls[$0 - 1].invoked <= calls[$0].invoked }
        let history = ListAppendHistory(isAscending ? calls : calls.sorted { $0.invoked < $1.invoked })
        result.addStatistic("transactions", history.calls.count)
        result.addStatistic("appends", history.appends.count)
        result.addStatistic("reads", history.reads.count)
        for number in history.unreadable {
            result.markUnknown(
                "\(history.calls[number]) is not a transaction of appends and reads", events: events([number], history))
        }
        if let (first, second) = history.repeated {
            result.markUnknown(
                "one value is appended twice to one key, so its writer is ambiguous\n    \(history.calls[first])"
                    + "\n    \(history.calls[second])", events: events([first, second], history))
            return result
        }
        if history.reads.isEmpty { result.markUnknown("no read succeeded, so nothing was observed") }
        if !history.appends.contains(where: { history.transactions[Int($0.transaction)].outcome == .ok }) {
            result.markUnknown("no append was acknowledged, so there was nothing to observe")
        }
        let versions = ListAppendVersions(history, &result)
        result.addStatistic("unobserved", versions.unseenCount)
        findCycles(versions, &result)
        return result
    }

    private static func findCycles(_ versions: ListAppendVersions, _ result: inout CheckResult) {
        let graph = ListAppendGraph(versions).graph
        let calls = versions.history.calls
        let (numbers, components) = graph.components()
        let contradictions = RealTimeOrder.contradictions(graph, versions.history.transactions)
        if components.isEmpty, contradictions.isEmpty { return }
        var search = DependencyCycleSearch(graph)
        search.searchComponents(numbers, components)
        search.searchRealTime(from: contradictions, versions.history.transactions)
        for level in DependencyCycle.Level.allCases {
            let cycles = DependencyCycle.Order.allCases.compactMap {
                search.shortest[DependencyCycle.Anomaly(level: level, order: $0)]
            }
            // Report the shortest cycle. On a tie, prefer the one that needs the weakest order beyond data
            // dependencies.
            if let cycle = cycles.min(by: { $0.edges.count < $1.edges.count }) {
                explain(cycle, versions.history, &result)
            }
        }
        if search.shortest.isEmpty {
            let number = components.first?.first ?? contradictions.first ?? 0
            result.addViolation(
                """
                the transactions have no valid serial order: \(components.map(\.count).max() ?? contradictions.count) \
                of them depend on each other, including\n    \(calls[Int(number)])
                """,
                events: events([Int(number)], versions.history))
        }
    }

    // MARK: explanations

    private static func explain(_ cycle: DependencyCycle, _ history: ListAppendHistory, _ result: inout CheckResult) {
        let transactionCount = Int32(history.calls.count)
        var members: [Int32] = []
        for edge in cycle.edges where edge.from < transactionCount { members.append(edge.from) }
        if cycle.anomaly.order == .realTime, let last = cycle.edges.last { members.append(last.to) }
        let names = Dictionary(uniqueKeysWithValues: members.enumerated().map { ($1, "T\($0 + 1)") })
        var text = "\(cycle.anomaly.name): \(members.count) transactions form a dependency cycle"
        for member in members { text += "\n    \(names[member] ?? "") = \(history.calls[Int(member)])" }
        var from = cycle.edges[0].from
        for edge in cycle.edges {
            if edge.from < transactionCount { from = edge.from }
            if edge.to >= transactionCount { continue }
            text += "\n" + reason(edge, names[from] ?? "", names[edge.to] ?? "", history)
        }
        if cycle.anomaly.order == .realTime, let last = members.last, let first = members.first {
            text += "\n\(names[last] ?? "") had ended before \(names[first] ?? "") began"
        }
        result.addViolation(text, events: events(members.map(Int.init), history))
    }

    private static func reason(
        _ edge: DependencyGraph.Edge, _ first: String, _ second: String, _ history: ListAppendHistory
    ) -> String {
        if edge.kind == .process { return "\(second) came after \(first) in the same process" }
        let append = history.appends[Int(edge.append)]
        let (value, key) = (history.value(of: append).text, history.keys[Int(append.key)].text)
        switch edge.kind {
        case .writeWrite: return "\(second) appended \(value) to key \(key) after \(first) had appended to it"
        case .writeRead: return "\(second) saw \(value) in key \(key), which \(first) appended"
        case .readWrite, .junction, .process:
            return "\(first) did not see \(value) in key \(key), which \(second) appended"
        }
    }

    private static func events(_ numbers: [Int], _ history: ListAppendHistory) -> [Int] {
        numbers.flatMap { history.calls[$0].eventPositions }
    }
}
