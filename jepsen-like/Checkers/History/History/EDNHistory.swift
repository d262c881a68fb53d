/// Reads events from EDN, given as one map per line or as one vector of maps.
///
/// Keys that Jepsen may omit must be optional. Elle's histories omit `:f` for transactions, and sometimes `:process`.
struct EDNHistory {
    /// The time between consecutive events in a history that has no timestamps.
    static let stepNanoseconds: Int64 = 1_000_000

    private var events: [Event] = []
    /// The function of each process's pending operation.
    private var open: [Int: String] = [:]
    /// The number of completed transactions that name no process. Each is assigned its own process number.
    private var anonymousCount = 0

    static func events(_ bytes: [UInt8]) throws(HistoryError) -> [Event] {
        var history = EDNHistory()
        var parser = EDNParser(bytes)
        while true {
            let value: EDNValue?
            do throws(HistoryError) { value = try parser.next() } catch {
                // The input is truncated inside its last event, so keep the events before it.
                if parser.offset >= bytes.count, !history.events.isEmpty { return history.events }
                throw error
            }
            switch value {
            case nil: return history.events
            case .sequence(let operations)?:
                for operation in operations { try history.add(operation) }
            case let operation?: try history.add(operation)
            }
        }
    }

    private mutating func add(_ operation: EDNValue) throws(HistoryError) {
        let number = events.count
        guard case .map = operation else { throw HistoryError("event \(number): is not a map") }
        guard let kind = operation["type"].flatMap({ Event.Kind(rawValue: $0.name) }) else {
            throw HistoryError("event \(number): :type must be :invoke, :ok, :fail or :info")
        }
        let processField: EDNValue = operation["process"] ?? .null
        // A process that is not a number is not a client, so it is treated as the nemesis.
        var process = Event.nemesis
        if case .integer(let named) = processField { process = Int(named) }
        if processField == .null { process = anonymousCount }
        guard let name = function(of: operation, kind, process) else {
            throw HistoryError("event \(number): has no :f")
        }
        if processField == .null, name != "txn" { process = Event.nemesis }
        if process != Event.nemesis {
            open[process] = kind == .invoke ? name : nil
            if processField == .null, kind != .invoke { anonymousCount += 1 }
        }
        var event = Event(
            process: process, nanoseconds: Int64(number) * EDNHistory.stepNanoseconds, kind: kind, function: name,
            value: operation["value"]?.json ?? .null)
        if case .integer(let time)? = operation["time"] { event.nanoseconds = time }
        if let error = operation["error"], error != .null { event.error = error.name }
        if case .string(let node)? = operation["node"] { event.node = node }
        if case .integer(let index)? = operation["log-index"] { event.index = UInt64(exactly: index) }
        events.append(event)
    }

    /// Returns the operation's `:f`, or infers it. A transaction is recognized by its value, and any other completion
    /// takes the function of its process's pending operation.
    private func function(of operation: EDNValue, _ kind: Event.Kind, _ process: Int) -> String? {
        if let name = operation["f"], name != .null { return name.name }
        if EDNHistory.isTransaction(operation["value"]) { return "txn" }
        return kind == .invoke || process == Event.nemesis ? nil : open[process] ?? "txn"
    }

    /// Whether the value is a vector of micro-operations such as `[:append x 1]` and `[:r x]`.
    private static func isTransaction(_ value: EDNValue?) -> Bool {
        guard case .sequence(let steps)? = value else { return false }
        return steps.allSatisfy { step in
            guard case .sequence(let parts) = step, case .keyword(_)? = parts.first else { return false }
            return true
        }
    }
}
