/// Checks the session guarantees of each client across all nodes: monotonic reads, monotonic writes, read your writes,
/// and writes follow reads (Terry et al. 1994).
///
/// The checker tracks one index per client. Stale reads provide none of these guarantees and are ignored. They are
/// monotonic if a client stays with one process of one node, but the checker cannot tell whether it did.
public enum SessionChecker {
    public static func check(_ history: History) -> CheckerReport {
        var result = CheckerReport()
        var latest: [UInt32: Int] = [:]
        let operations = history.operations
        // A client has one operation at a time, so the history lists its operations in program order.
        for (number, operation) in operations.enumerated() where operation.isOrdered {
            defer { latest[operation.client] = number }
            guard let last = latest[operation.client] else { continue }
            let before = operations[last]
            let isRead = operation.action == .read
            guard operation.index < before.index || !isRead && operation.index == before.index else { continue }
            let name: String
            switch (before.action == .read, isRead) {
            case (true, true): name = "monotonic reads"
            case (false, true): name = "read your writes"
            case (false, false): name = "monotonic writes"
            case (true, false): name = "writes follow reads"
            }
            result.addViolation("\(name): \(operation) after \(before)")
        }
        return result
    }
}
