/// The set of non-dominated configurations that a linearizability sweep has to keep.
///
/// A configuration is dropped only if another one allows every continuation that it allows.
struct ConfigurationFront<Model: SequentialModel> {
    struct Configuration: Hashable {
        /// A bit set of the pending operations with known outcomes that are already linearized.
        var placed: UInt64 = 0
        var state: Model.State
        var spent = SpentCounts()
    }

    private let model: Model
    /// Whether a configuration also dominates those that it can reach through one indeterminate operation.
    private let countsDetours: Bool
    private var groups: [UInt64: [Configuration]] = [:]
    private(set) var count = 0
    /// The number of dominance comparisons, which account for most of the work.
    private(set) var comparisonCount = 0

    init(_ model: Model, countsDetours: Bool) {
        self.model = model
        self.countsDetours = countsDetours
    }

    var configurations: [Configuration] { groups.flatMap(\.value) }

    mutating func removeAll() {
        groups.removeAll(keepingCapacity: true)
        count = 0
    }
    func contains(_ configuration: Configuration) -> Bool {
        groups[configuration.placed]?.contains(configuration) ?? false
    }

    /// - Returns: false if an existing configuration dominates the new one.
    mutating func insert(_ configuration: Configuration, _ unknown: IndeterminateOperations<Model>) -> Bool {
        var group = groups.removeValue(forKey: configuration.placed) ?? []
        defer { groups[configuration.placed] = group }
        comparisonCount += group.count
        for other in group where dominates(other, configuration, unknown) { return false }
        let before = group.count
        group.removeAll { dominates(configuration, $0, unknown) }
        group.append(configuration)
        count += group.count - before
        return true
    }

    /// Whether `left` can reach `right`, or a better configuration, through at most one indeterminate operation.
    private func dominates(
        _ left: Configuration, _ right: Configuration, _ unknown: IndeterminateOperations<Model>
    ) -> Bool {
        if left.state == right.state { return unknown.leaves(left.spent, noLessThan: right.spent) }
        guard countsDetours, left.spent.total < right.spent.total else { return false }
        for (number, kind) in unknown.kinds.enumerated()
        where left.spent[number] < unknown.available[number]
            && model.next(left.state, kind.operation) == right.state
        {
            var spent = left.spent
            spent.spend(number)
            if unknown.leaves(spent, noLessThan: right.spent) { return true }
        }
        return false
    }
}

extension IndeterminateOperations {
    /// Whether having spent `left` leaves every option that having spent `right` leaves. For each operation that only
    /// `right` has unspent, `left` must have an unspent substitute that `right` lacks.
    func leaves(_ left: SpentCounts, noLessThan right: SpentCounts) -> Bool {
        if left.total > right.total { return false }
        if all(left.counts .<= right.counts) { return true }
        var substituted = SIMD64<UInt8>.zero
        for (number, substitute) in substitutes.enumerated() where left.counts[number] > right.counts[number] {
            guard let substitute else { return false }
            substituted[substitute] += left.counts[number] - right.counts[number]
        }
        for (number, substitute) in substitutes.enumerated() where substitute == nil {
            if Int(left.counts[number]) + Int(substituted[number]) > Int(right.counts[number]) { return false }
        }
        return true
    }
}

/// The number of indeterminate operations of each kind that are spent, that is, already linearized.
struct SpentCounts: Hashable {
    static var kindsMax: Int { 64 }
    static var countMax: Int { 127 }
    private(set) var counts = SIMD64<UInt8>.zero
    private(set) var total = 0

    mutating func spend(_ kind: Int) {
        counts[kind] += 1
        total += 1
    }
    subscript(kind: Int) -> Int { Int(counts[kind]) }
}
