/// A cycle of dependencies, which proves that no order of the transactions explains the history.
///
/// A cycle is classified by the weakest dependencies that it needs, following Adya ("Weak consistency", 1999). A closed
/// walk that visits a transaction twice is not a cycle.
struct DependencyCycle {
    enum Level: Int, CaseIterable {
        /// G0: only write-write dependencies.
        case writes
        /// G1c: at least one write-read dependency, and no anti-dependency.
        case reads
        /// G-single: exactly one read-write dependency (anti-dependency).
        case oneMissed
        /// G2: more than one anti-dependency.
        case manyMissed

        var name: String {
            switch self {
            case .writes: "G0"
            case .reads: "G1c"
            case .oneMissed: "G-single"
            case .manyMissed: "G2"
            }
        }

        /// Returns the level of a path of this level after one more edge is appended.
        func with(_ kind: DependencyGraph.Kind) -> Level {
            switch kind {
            case .writeWrite, .process, .junction: self
            case .writeRead: max(self, .reads)
            case .readWrite: self.rawValue < Level.oneMissed.rawValue ? .oneMissed : .manyMissed
            }
        }
        private func max(_ left: Level, _ right: Level) -> Level { left.rawValue < right.rawValue ? right : left }
    }
    /// The ordering constraint that a cycle needs in addition to data dependencies.
    enum Order: Int, CaseIterable {
        case none
        /// The order of the operations of one process.
        case process
        /// Real-time order: one transaction completed before another was invoked.
        case realTime

        var suffix: String {
            switch self {
            case .none: ""
            case .process: "-process"
            case .realTime: "-realtime"
            }
        }
    }
    struct Anomaly: Hashable {
        var level: Level
        var order: Order
        var name: String { level.name + order.suffix }
    }

    var edges: [DependencyGraph.Edge]
    /// For a `realTime` anomaly, a real-time edge closes the cycle: the last transaction of `edges` completed before
    /// the first was invoked.
    var anomaly: Anomaly
}

/// Searches a dependency graph for the shortest cycle of each anomaly type.
///
/// The cost is bounded, so in a very large component the reported cycle may not be the shortest. The search starts only
/// when a cycle is known to exist.
struct DependencyCycleSearch {
    /// Limits on the number of start nodes, and on the number of visits from each.
    private static let startsMax = 64
    private static let visitsMax = 20_000

    private let graph: DependencyGraph
    private(set) var shortest: [DependencyCycle.Anomaly: DependencyCycle] = [:]

    init(_ graph: DependencyGraph) { self.graph = graph }

    private struct Visit {
        var node: Int32
        var level: DependencyCycle.Level
        var usesProcess: Bool
        var edge: Int32
        var previous: Int32

        var code: Int { Int(node) << 3 | level.rawValue << 1 | (usesProcess ? 1 : 0) }
    }

    /// Searches for cycles within each strongly connected component, smallest component first.
    mutating func searchComponents(_ numbers: [Int32], _ components: [[Int32]]) {
        // Transactions are numbered in invocation order, so every cycle has an edge that points backwards.
        let starts = components.sorted { $0.count < $1.count }.joined().lazy.filter { [graph] node in
            guard node < graph.transactionCount else { return false }
            return graph.edgeIndexes(from: Int(node)).contains { index in
                let next = graph.edges[index].to
                return next < node || next >= graph.transactionCount
            }
        }
        for start in starts.prefix(DependencyCycleSearch.startsMax) {
            walk(from: start, order: .none) {
                $0 == start
            } follows: {
                numbers[Int($0)] == numbers[Int(start)]
            }
        }
    }

    /// Searches for paths from a transaction to one that completed before it was invoked.
    mutating func searchRealTime(from starts: [Int32], _ transactions: [ListAppendHistory.Transaction]) {
        for start in starts.prefix(DependencyCycleSearch.startsMax) {
            let (invoked, count) = (transactions[Int(start)].invoked, transactions.count)
            walk(from: start, order: .realTime) {
                $0 < count && transactions[Int($0)].completed < invoked
            } follows: { _ in
                true
            }
        }
    }

    /// Searches breadth-first, so that the first path to a target is the shortest of its anomaly type.
    private mutating func walk(
        from start: Int32, order: DependencyCycle.Order, isEnd: (Int32) -> Bool, follows: (Int32) -> Bool
    ) {
        var visits = [Visit(node: start, level: .writes, usesProcess: false, edge: -1, previous: -1)]
        var met: Set<Int> = [visits[0].code]
        var next = 0
        while next < visits.count, visits.count < DependencyCycleSearch.visitsMax {
            let visit = visits[next]
            for index in graph.edgeIndexes(from: Int(visit.node)) {
                let edge = graph.edges[index]
                guard follows(edge.to) else { continue }
                let reached = Visit(
                    node: edge.to, level: visit.level.with(edge.kind),
                    usesProcess: visit.usesProcess || edge.kind == .process, edge: Int32(index), previous: Int32(next))
                if isEnd(edge.to) {
                    let byProcess = order == .none && reached.usesProcess
                    recordCycle(
                        reached, visits,
                        DependencyCycle.Anomaly(level: reached.level, order: byProcess ? .process : order))
                } else if met.insert(reached.code).inserted {
                    visits.append(reached)
                }
            }
            next += 1
        }
    }

    private mutating func recordCycle(_ last: Visit, _ visits: [Visit], _ anomaly: DependencyCycle.Anomaly) {
        var edges: [DependencyGraph.Edge] = []
        var visit = last
        while visit.edge >= 0 {
            edges.append(graph.edges[Int(visit.edge)])
            visit = visits[Int(visit.previous)]
        }
        if let known = shortest[anomaly], known.edges.count <= edges.count { return }
        var met = Set(edges.map(\.to))
        // A real-time edge closes the cycle, so the path itself must not return to its start.
        if anomaly.order == .realTime, !met.insert(visits[0].node).inserted { return }
        guard met.count == edges.count + (anomaly.order == .realTime ? 1 : 0) else { return }
        shortest[anomaly] = DependencyCycle(edges: edges.reversed(), anomaly: anomaly)
    }
}
