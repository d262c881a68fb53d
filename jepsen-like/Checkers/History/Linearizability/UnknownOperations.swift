// The operations of a history that have no known end: each may take effect at any time after its invocation, or never.
//
// This code decides when one can stand in for another, which it never can before it was invoked.

/// Equal operations without a known end, ascending by invocation. They are interchangeable: of two, the later can take
/// effect at no time at which the earlier could not.
struct UnknownKind<Operation: Hashable> {
    var operation: Operation
    var invoked: [Int] = []
    /// Their numbers in the caller's history.
    var numbers: [Int] = []

    static func all(_ order: [Int], _ history: [TimedOperation<Operation>]) -> [UnknownKind] {
        var kinds: [UnknownKind] = []
        var places: [Operation: Int] = [:]
        for number in order {
            let place = places[history[number].operation] ?? kinds.count
            if place == kinds.count {
                places[history[number].operation] = place
                kinds.append(UnknownKind(operation: history[number].operation))
            }
            kinds[place].invoked.append(history[number].invoked)
            kinds[place].numbers.append(number)
        }
        return kinds
    }
}

/// All of them at one moment of a sweep.
struct UnknownOperations<Model: SequentialModel> {
    let kinds: [UnknownKind<Model.Operation>]
    /// Of each kind, how many were invoked by now.
    private(set) var available: [Int]
    /// Of each kind, one that leads wherever this one leads, and from every state.
    let substitutes: [Int?]

    init(_ model: Model, _ history: [TimedOperation<Model.Operation>]) {
        let order = history.indices.sorted { (history[$0].invoked, $0) < (history[$1].invoked, $1) }
        let kinds = UnknownKind.all(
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
