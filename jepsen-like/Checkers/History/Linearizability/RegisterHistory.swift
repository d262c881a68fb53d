import JSON

/// One operation on a single register.
struct RegisterOperation: Hashable {
    enum Kind: UInt8 { case read, write, swap }
    var kind: Kind
    /// The value that was read, or the value after the write or swap.
    var value: Int32
    /// The value that a swap (compare-and-set) expects.
    var expected: Int32 = 0
}

/// Groups the calls of a register workload by key and converts them to register operations.
///
/// The conventions are Jepsen's: the output of `read` is the value, the input of `write` is the value, and the input of
/// `cas` is `[old, new]`, where `ok` means that it swapped. A failed operation had no effect and is ignored.
///
/// Values are interned as small integers.
struct RegisterHistory {
    struct Step {
        /// The index of the operation in the array of calls.
        var call: Int
        var operation: RegisterOperation
        var isUnknown: Bool
    }
    struct Key {
        /// Nil if the calls have no key, in which case there is a single register.
        var name: String?
        /// The operations on this key, in the order of the calls.
        var steps: [Step] = []

        var title: String { name.map { "key \($0)" } ?? "the register" }
    }
    /// Sorted by name, so that the same history always produces the same report.
    private(set) var keys: [Key] = []
    /// The indexes of the calls that are not well-formed register operations.
    private(set) var unreadable: [Int] = []
    private(set) var completedReadCount = 0
    private(set) var completedChangeCount = 0
    /// The interned values, indexed by number. The first is the initial value.
    private(set) var values: [JSONValue]
    private var valueNumbers: [JSONValue: Int32]

    init(_ calls: [Call], initialValue: JSONValue) {
        values = [initialValue]
        valueNumbers = [initialValue: 0]
        var keyIndexes: [String?: Int] = [:]
        for (number, call) in calls.enumerated() where call.outcome != .fail {
            guard let operation = operation(call) else {
                unreadable.append(number)
                continue
            }
            if operation.kind == .read {
                // A read without a response has no effect and reveals nothing.
                if call.outcome == .unknown { continue }
                completedReadCount += 1
            } else if call.outcome == .ok {
                completedChangeCount += 1
            }
            let index = keyIndexes[call.key] ?? keys.count
            if index == keys.count {
                keyIndexes[call.key] = index
                keys.append(Key(name: call.key))
            }
            keys[index].steps.append(
                Step(call: number, operation: operation, isUnknown: call.outcome == .unknown))
        }
        keys.sort { ($0.name ?? "") < ($1.name ?? "") }
    }

    private mutating func operation(_ call: Call) -> RegisterOperation? {
        switch call.function {
        case "read": return RegisterOperation(kind: .read, value: number(call.output))
        case "write": return RegisterOperation(kind: .write, value: number(call.input))
        case "cas":
            guard case .array(let pair) = call.input, pair.count == 2 else { return nil }
            return RegisterOperation(kind: .swap, value: number(pair[1]), expected: number(pair[0]))
        default: return nil
        }
    }

    private mutating func number(_ value: JSONValue) -> Int32 {
        if let number = valueNumbers[value] { return number }
        let number = Int32(values.count)
        values.append(value)
        valueNumbers[value] = number
        return number
    }
}

/// The sequential specification of a register.
struct RegisterModel: SequentialModel {
    var initialState: Int32 { 0 }

    func next(_ state: Int32, _ operation: RegisterOperation) -> Int32? {
        switch operation.kind {
        case .read: state == operation.value ? state : nil
        case .write: operation.value
        case .swap: state == operation.expected ? operation.value : nil
        }
    }
    func isRead(_ operation: RegisterOperation) -> Bool { operation.kind == .read }
    func substitute(for operation: RegisterOperation) -> RegisterOperation? {
        operation.kind == .swap ? RegisterOperation(kind: .write, value: operation.value) : nil
    }
}
