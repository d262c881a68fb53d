// The indeterminate operations of a history. Each may take effect at any time after its invocation, or never.
//
// This code decides when one can substitute for another, which is never before its own invocation.

/// A group of equal indeterminate operations, in invocation order. They are interchangeable, because an earlier one can
/// take effect whenever a later one can.
struct IndeterminateKind<Operation: Hashable> {
    var operation: Operation
    var invoked: [Int] = []
    /// The indexes of the operations in the caller's history.
    var numbers: [Int] = []

    static func all(_ order: [Int], _ history: [TimedOperation<Operation>]) -> [IndeterminateKind] {
        var kinds: [IndeterminateKind] = []
        var kindIndexes: [Operation: Int] = [:]
        for number in order {
            let index = kindIndexes[history[number].operation] ?? kinds.count
            if index == kinds.count {
                kindIndexes[history[number].operation] = index
                kinds.append(IndeterminateKind(operation: history[number].operation))
            }
            kinds[index].invoked.append(history[number].invoked)
            kinds[index].numbers.append(number)
        }
        return kinds
    }
}

/// All indeterminate operations of a history, and how many are available at the current point of a sweep.
struct IndeterminateOperations<Model: SequentialModel> {
    let kinds: [IndeterminateKind<Model.Operation>]
    /// For each kind, the number of operations invoked so far.
    private(set) var available: [Int]
    /// For each kind, another kind that produces the same state and is legal in every state, if there is one.
    let substitutes: [Int?]

    init(_ model: Model, _ history: [TimedOperation<Model.Operation>]) {
        let order = history.indices.sorted { (history[$0].invoked, $0) < (history[$1].invoked, $1) }
        let kinds = IndeterminateKind.all(
            order.filter { history[$0].isUnknown && !model.isRead(history[$0].operation) }, history)
        self.kinds = kinds
        available = Array(repeating: 0, count: kinds.count)
        substitutes = kinds.map { kind in
            model.substitute(for: kind.operation).flatMap { other in kinds.firstIndex { $0.operation == other } }
        }
    }

    mutating func advance(to position: Int) {
        for (number, kind) in kinds.enumerated() {
            while available[number] < kind.invoked.count, kind.invoked[available[number]] <= position {
                available[number] += 1
            }
        }
    }
}
