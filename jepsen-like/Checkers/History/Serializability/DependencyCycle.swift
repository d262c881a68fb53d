/// A cycle of dependencies: the proof that no order of the transactions fits.
///
/// The classes are Adya's ("Weak consistency", 1999), by the weakest dependencies that it needs.
///
/// A closed walk that meets a transaction twice is not a cycle.
struct DependencyCycle {
    enum Level: Int, CaseIterable {
        /// Writes alone.
        case writes
        /// Somebody saw a write as well.
        case reads
        /// Once, somebody did not see a write.
        case oneMissed
        /// More than once.
        case manyMissed

        var name: String {
            switch self {
            case .writes: "G0"
            case .reads: "G1c"
            case .oneMissed: "G-single"
            case .manyMissed: "G2"
            }
        }

        /// The level of a walk of this level and one more edge.
        func with(_ kind: DependencyGraph.Kind) -> Level {
            switch kind {
            case .writeWrite, .process, .junction: self
            case .writeRead: max(self, .reads)
            case .readWrite: self.rawValue < Level.oneMissed.rawValue ? .oneMissed : .manyMissed
            }
        }
        private func max(_ left: Level, _ right: Level) -> Level { left.rawValue < right.rawValue ? right : left }
    }
    /// What it needs beside the data.
    enum Order: Int, CaseIterable {
        case none
        /// The order of the operations of one process.
        case process
        /// What ended before something else began.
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
    /// With `realTime`, the last transaction of the edges ended before the first began.
    var anomaly: Anomaly
}

/// Looks for the shortest cycles.
///
/// The cost is bounded, so in very large tangles the cycle it shows may not be the shortest of all;
/// that there is one is certain before it starts.
struct DependencyCycleSearch {
    /// Where to start from, and how much to look at from one start.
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

    /// Cycles within the components, the smallest first.
    mutating func searchComponents(_ numbers: [Int32], _ components: [[Int32]]) {
        // Transactions ascend by invocation, and every cycle goes back at least once.
        let starts = components.sorted { $0.count < $1.count }.joined().lazy.filter { [graph] node in
            guard node < graph.transactionCount else { return false }
            return graph.edgePlaces(from: Int(node)).contains { place in
                let next = graph.edges[place].to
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

    /// Walks from transactions to others that had ended before they began.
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

    /// Breadth first, so that the first way to an end is the shortest of its class.
    private mutating func walk(
        from start: Int32, order: DependencyCycle.Order, isEnd: (Int32) -> Bool, follows: (Int32) -> Bool
    ) {
        var visits = [Visit(node: start, level: .writes, usesProcess: false, edge: -1, previous: -1)]
        var met: Set<Int> = [visits[0].code]
        var next = 0
        while next < visits.count, visits.count < DependencyCycleSearch.visitsMax {
            let visit = visits[next]
            for place in graph.edgePlaces(from: Int(visit.node)) {
                let edge = graph.edges[place]
                guard follows(edge.to) else { continue }
                let reached = Visit(
                    node: edge.to, level: visit.level.with(edge.kind),
                    usesProcess: visit.usesProcess || edge.kind == .process, edge: Int32(place), previous: Int32(next))
                if isEnd(edge.to) {
                    let byProcess = order == .none && reached.usesProcess
                    note(
                        reached, visits,
                        DependencyCycle.Anomaly(level: reached.level, order: byProcess ? .process : order))
                } else if met.insert(reached.code).inserted {
                    visits.append(reached)
                }
            }
            next += 1
        }
    }

    private mutating func note(_ last: Visit, _ visits: [Visit], _ anomaly: DependencyCycle.Anomaly) {
        var edges: [DependencyGraph.Edge] = []
        var visit = last
        while visit.edge >= 0 {
            edges.append(graph.edges[Int(visit.edge)])
            visit = visits[Int(visit.previous)]
        }
        if let known = shortest[anomaly], known.edges.count <= edges.count { return }
        var met = Set(edges.map(\.to))
        // Real time closes the cycle, so the way there must not come back to its start.
        if anomaly.order == .realTime, !met.insert(visits[0].node).inserted { return }
        guard met.count == edges.count + (anomaly.order == .realTime ? 1 : 0) else { return }
        shortest[anomaly] = DependencyCycle(edges: edges.reversed(), anomaly: anomaly)
    }
}
