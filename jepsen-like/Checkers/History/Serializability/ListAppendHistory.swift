import JSON

/// The transactions of a list-append workload, taken apart: what was appended where, and what the reads saw.
///
/// `txn` was asked for an array of `["append", key, value]` and `["r", key, null]`, and was answered with the same
/// array with the lists in place of the nulls. Others ask for `["r", key]` as well.
///
/// Keys are translated to small numbers. The only check here is that the history can be read.
struct ListAppendHistory {
    /// What most of the work needs to know of a call; the calls themselves are large.
    struct Transaction {
        var process: Int
        var invoked: Int
        var completed: Int
        var outcome: Call.Outcome
    }
    struct Append {
        /// Place in the calls.
        var transaction: Int32
        var key: Int32
        /// Place among the micro-operations of its transaction.
        var place: Int32
        /// How many appends to the same key stand before it in its transaction.
        var ordinal: Int32
        /// No other append to the same key follows in its transaction.
        var isLast = true
        /// Place in the version order of the key, when somebody saw it there.
        var version: Int32 = -1
    }
    struct Read {
        var transaction: Int32
        var key: Int32
        /// Place among the micro-operations of its transaction.
        var place: Int32
        /// How much of the list was there before the transaction; -1 when an earlier read of it has said so.
        var outerCount: Int32
        var list: [JSONValue]
    }
    private struct Element: Hashable {
        var key: Int32
        var value: JSONValue
    }

    let calls: [Call]
    let transactions: [Transaction]
    /// By number.
    private(set) var keys: [JSONValue] = []
    private(set) var reads: [Read] = []
    var appends: [Append] = []
    /// Calls that are no such transactions.
    private(set) var unreadable: [Int] = []
    /// Two appends of one value to one key.
    private(set) var repeated: (first: Int, second: Int)?
    /// Reads that do not fit what their own transaction did before, as places in `reads`.
    private(set) var contradictory: [Int] = []

    private var keyNumbers: [JSONValue: Int32] = [:]
    private var appendNumbers: [Element: Int32] = [:]

    init(_ calls: [Call]) {
        self.calls = calls
        transactions = calls.indices.map { number in
            Transaction(
                process: calls[number].process, invoked: calls[number].invoked, completed: calls[number].completed,
                outcome: calls[number].outcome)
        }
        appends.reserveCapacity(calls.count)
        reads.reserveCapacity(calls.count)
        appendNumbers.reserveCapacity(calls.count)
        for number in calls.indices where !add(number) { unreadable.append(number) }
    }

    func append(of value: JSONValue, to key: Int32) -> Int? {
        appendNumbers[Element(key: key, value: value)].map(Int.init)
    }
    func value(of append: Append) -> JSONValue {
        calls[Int(append.transaction)].input.arrayValue?[Int(append.place)].arrayValue?[2] ?? .null
    }

    /// Takes back what a read says of the list before its transaction.
    mutating func forget(_ read: Int) { reads[read].outerCount = -1 }

    // MARK: reading

    /// False when not all of the call is a transaction of appends and reads. What it appended counts all the same:
    /// others may have seen it.
    private mutating func add(_ number: Int) -> Bool {
        guard calls[number].function == "txn", case .array(let asked) = calls[number].input else { return false }
        let transaction = Int32(number)
        let isAnswered = transactions[number].outcome == .ok
        let answered = isAnswered ? calls[number].output.arrayValue ?? [] : []
        let hasAnswers = isAnswered && answered.count == asked.count
        var isReadable = hasAnswers == isAnswered
        let (firstAppend, firstRead) = (appends.count, reads.count)
        for (place, operation) in asked.enumerated() {
            guard case .array(let parts) = operation, case .string(let name)? = parts.first,
                parts.count == 3 || parts.count == 2 && name == "r"
            else {
                isReadable = false
                continue
            }
            let key = keyNumber(parts[1])
            if name == "append" {
                append(parts[2], key, transaction, place: Int32(place), from: firstAppend)
            } else if name != "r" {
                isReadable = false
            } else if hasAnswers {
                if let list = ListAppendHistory.list(in: answered[place]) {
                    read(list, key, transaction, place: Int32(place), firstAppend, firstRead)
                } else {
                    isReadable = false
                }
            }
        }
        return isReadable
    }

    /// What a read was answered; a key that is not there has an empty list.
    private static func list(in operation: JSONValue) -> [JSONValue]? {
        guard case .array(let parts) = operation, parts.count == 3 else { return nil }
        switch parts[2] {
        case .array(let list): return list
        case .null: return []
        default: return nil
        }
    }

    private mutating func keyNumber(_ key: JSONValue) -> Int32 {
        if let number = keyNumbers[key] { return number }
        let number = Int32(keys.count)
        keys.append(key)
        keyNumbers[key] = number
        return number
    }

    private mutating func append(
        _ value: JSONValue, _ key: Int32, _ transaction: Int32, place: Int32, from firstAppend: Int
    ) {
        let number = appends.count
        var ordinal: Int32 = 0
        if let last = appends[firstAppend...].lastIndex(where: { $0.key == key }) {
            appends[last].isLast = false
            ordinal = appends[last].ordinal + 1
        }
        appends.append(Append(transaction: transaction, key: key, place: place, ordinal: ordinal))
        if let first = appendNumbers.updateValue(Int32(number), forKey: Element(key: key, value: value)) {
            repeated = repeated ?? (Int(appends[Int(first)].transaction), Int(transaction))
        }
    }

    /// Holds a read against what its transaction has read and appended before.
    private mutating func read(
        _ list: [JSONValue], _ key: Int32, _ transaction: Int32, place: Int32, _ firstAppend: Int, _ firstRead: Int
    ) {
        let earlier = reads[firstRead...].lastIndex { $0.key == key }
        let since = earlier.map { reads[$0].place } ?? -1
        let own = appends[firstAppend...].filter { $0.key == key && $0.place > since }
        let before = list.count - own.count
        var isConsistent = before >= 0
        if isConsistent {
            for (offset, append) in own.enumerated() where list[before + offset] != value(of: append) {
                isConsistent = false
            }
            if let earlier, !(before == reads[earlier].list.count && list.starts(with: reads[earlier].list)) {
                isConsistent = false
            }
        }
        if !isConsistent { contradictory.append(reads.count) }
        reads.append(
            Read(
                transaction: transaction, key: key, place: place,
                outerCount: earlier == nil && isConsistent ? Int32(before) : -1, list: list))
    }
}
