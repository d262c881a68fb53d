/// Checks that what the nodes report agrees with what clients got: no outage is hidden, and no alarm is false.
public enum HealthChecker {
    /// A report must show an outage that has lasted this long.
    static let detectionSeconds = 11.0
    /// An alarm is false if it has lasted this long, although every write meanwhile succeeded in less time.
    static let recoverySeconds = 3.0

    /// Compares every report with the probes around it.
    public static func check(_ history: ServiceHistory) -> CheckResult {
        var result = CheckResult("health")
        let nodes = history.nodes
        for report in history.reports {
            let down = nodes.filter { isDown($0, at: report.time, history) }
            let up = isLastingAlarm(report, history) ? nodes.filter { isUp($0, at: report.time, history) } : []
            guard let finding = contradiction(report, down: down, up: up, of: nodes) else { continue }
            result.addViolation("at \(Int(report.time)) s, \(report.node) \(finding)", events: [report.position])
        }
        result.addStatistic("alarms", history.reports.count { !$0.isReady || $0.state != "healthy" })
        result.addStatistic("reports", history.reports.count)
        result.requireAny(history.reports.count, "report of a node's health")
        return result
    }

    private static func contradiction(
        _ report: ServiceHistory.Report, down: [String], up: [String], of nodes: [String]
    ) -> String? {
        let outage = "for \(Int(detectionSeconds)) s"
        if down == nodes, report.state != "unavailable" {
            return "reported \(report.state), although no node had served a write \(outage)"
        }
        if down.contains(report.node), report.isReady { return "was ready, although it had served no write \(outage)" }
        if let node = down.first, report.state == "healthy" {
            return "reported healthy, although \(node) had served no write \(outage)"
        }
        if up.contains(report.node), !report.isReady { return "was not ready, although it served every write" }
        if up == nodes, report.state != "healthy" { return "reported \(report.state), although all nodes served" }
        return nil
    }

    /// A node that is recovering may be well again a moment before its client notices.
    private static func isDown(_ node: String, at time: Double, _ history: ServiceHistory) -> Bool {
        let period = (time - detectionSeconds)...(time + 1)
        if history.immediateStarts.contains(where: period.contains) { return false }
        return isObserved(node, throughout: period, history) && history.successes(of: node, in: period).isEmpty
    }

    /// An election raises a short alarm, which is true although a patient client notices only a delay.
    private static func isLastingAlarm(_ report: ServiceHistory.Report, _ history: ServiceHistory) -> Bool {
        let period = (report.time - recoverySeconds)...report.time
        return history.reports.filter { $0.node == report.node && period.contains($0.time) }
            .allSatisfy { $0.state == report.state && $0.isReady == report.isReady }
    }

    private static func isUp(_ node: String, at time: Double, _ history: ServiceHistory) -> Bool {
        let period = (time - recoverySeconds)...time
        let probes = history.probes.filter { $0.node == node && $0.time.overlaps(period) }
        return isObserved(node, throughout: period, history)
            && probes.allSatisfy { $0.isServed && $0.time.upperBound - $0.time.lowerBound < recoverySeconds }
    }

    private static func isObserved(
        _ node: String, throughout period: ClosedRange<Double>, _ history: ServiceHistory
    ) -> Bool {
        history.probes.contains { $0.node == node && $0.time.lowerBound <= period.lowerBound }
            && history.probes.contains { $0.node == node && $0.time.upperBound >= period.upperBound }
    }
}
