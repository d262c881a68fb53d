// The calls of a register workload, by key, as steps of a register.
//
// The conventions are Jepsen's: `read` was answered with the value, `write` asked for one, `cas` asked for `[old,
// new]`, and `ok` means that it swapped. One that failed did nothing, whatever it may have seen, and says nothing.
//
// Values are translated to small numbers.

import JSON

struct RegisterOperation: Hashable {
    enum Kind: UInt8 { case read, write, swap }
    var kind: Kind
    /// What was read, or is there afterwards.
    var value: Int32
    /// What a swap has to find.
    var expected: Int32 = 0
}

struct RegisterHistory {
    struct Step {
        /// Place in the calls.
        var call: Int
        var operation: RegisterOperation
        var isUnknown: Bool
    }
    struct Key {
        /// nil when the calls name none: there is one register.
        var name: String?
        /// In the order of the calls.
        var steps: [Step] = []

        var title: String { name.map { "key \($0)" } ?? "the register" }
    }
    /// Ascending by name, so that the same history gives the same words.
    private(set) var keys: [Key] = []
    /// Calls that are no register operations, or not well formed.
    private(set) var unreadable: [Int] = []
    private(set) var completedReadCount = 0
    private(set) var completedChangeCount = 0
    /// By number. The first is the initial value.
    private(set) var values: [JSONValue]
    private var valueNumbers: [JSONValue: Int32]

    init(_ calls: [Call], initialValue: JSONValue) {
        values = [initialValue]
        valueNumbers = [initialValue: 0]
        var places: [String?: Int] = [:]
        for (number, call) in calls.enumerated() where call.outcome != .fail {
            guard let operation = operation(call) else {
                unreadable.append(number)
                continue
            }
            if operation.kind == .read {
                // A read without an answer changed nothing and says nothing.
                if call.outcome == .unknown { continue }
                completedReadCount += 1
            } else if call.outcome == .ok {
                completedChangeCount += 1
            }
            let place = places[call.key] ?? keys.count
            if place == keys.count {
                places[call.key] = place
                keys.append(Key(name: call.key))
            }
            keys[place].steps.append(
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

/// A register, one operation after the other.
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
