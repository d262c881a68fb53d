/// The configurations that a sweep has to keep: the best ones only.
///
/// A configuration is dropped only if another can do everything that it can.
struct ConfigurationFront<Model: SequentialModel> {
    struct Configuration: Hashable {
        /// Pending completed operations that have their place, as bits.
        var placed: UInt64 = 0
        var state: Model.State
        var spent = SpentCounts()
    }

    private let model: Model
    /// Whether one that can become another by an operation without a known end makes that superfluous.
    private let countsDetours: Bool
    private var groups: [UInt64: [Configuration]] = [:]
    private(set) var count = 0
    /// How often two were held against each other: most of the work.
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

    /// - Returns: false when there is one that is at least as good.
    mutating func insert(_ configuration: Configuration, _ unknown: UnknownOperations<Model>) -> Bool {
        var group = groups.removeValue(forKey: configuration.placed) ?? []
        defer { groups[configuration.placed] = group }
        comparisonCount += group.count
        for other in group where isBetter(other, configuration, unknown) { return false }
        let before = group.count
        group.removeAll { isBetter(configuration, $0, unknown) }
        group.append(configuration)
        count += group.count - before
        return true
    }

    /// Whether `left` can become `right`, or better, by at most one operation without a known end.
    private func isBetter(
        _ left: Configuration, _ right: Configuration, _ unknown: UnknownOperations<Model>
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

extension UnknownOperations {
    /// Whether whoever has spent `left` can do all that one who has spent `right` can: for each operation that only
    /// the latter has left, the former has a substitute that the latter has not.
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

/// Of each kind of operation without a known end, how many are spent.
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
