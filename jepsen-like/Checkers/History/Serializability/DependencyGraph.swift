/// A directed graph of the dependencies between transactions, with the reason for each edge.
///
/// Nodes and edges are stored in flat arrays. Every edge must follow from the history; none may be a guess.
struct DependencyGraph {
    enum Kind: UInt8 {
        /// Both transactions appended to the same key, in this order.
        case writeWrite
        /// The second transaction read an element that the first appended.
        case writeRead
        /// An anti-dependency: the first transaction did not observe an element that the second appended.
        case readWrite
        /// One process ran both transactions, in this order.
        case process
        /// Second half of a read-write dependency that goes through a junction.
        case junction
    }
    struct Edge {
        var from: Int32
        var to: Int32
        var kind: Kind
        /// The index of the append that causes the dependency; -1 if there is none.
        var append: Int32 = -1
    }

    /// Nodes with this index or higher are junctions. A junction connects a group of readers to a group of writers,
    /// which avoids an edge for each pair.
    let transactionCount: Int
    private(set) var nodeCount: Int
    /// Grouped by `from` once the graph is closed.
    private(set) var edges: [Edge] = []
    /// For each node, the index of its first edge in `edges`.
    private(set) var starts: [Int32] = []

    init(transactionCount: Int) {
        self.transactionCount = transactionCount
        nodeCount = transactionCount
        edges.reserveCapacity(transactionCount * 4)
    }

    mutating func add(_ from: Int32, _ to: Int32, _ kind: Kind, append: Int32 = -1) {
        if from != to { edges.append(Edge(from: from, to: to, kind: kind, append: append)) }
    }
    mutating func addJunction() -> Int32 {
        nodeCount += 1
        return Int32(nodeCount - 1)
    }

    /// Groups the edges by source node with a counting sort.
    mutating func close() {
        starts = Array(repeating: 0, count: nodeCount + 1)
        for edge in edges { starts[Int(edge.from) + 1] += 1 }
        for node in 0..<nodeCount { starts[node + 1] += starts[node] }
        guard let first = edges.first else { return }
        var nextIndexes = starts
        var grouped = Array(repeating: first, count: edges.count)
        for edge in edges {
            grouped[Int(nextIndexes[Int(edge.from)])] = edge
            nextIndexes[Int(edge.from)] += 1
        }
        edges = grouped
    }

    func edgeIndexes(from node: Int) -> Range<Int> { Int(starts[node])..<Int(starts[node + 1]) }

    /// Computes the strongly connected components (Tarjan 1972). A node that is on no cycle forms its own component.
    /// - Returns: the component number of each node, and the nodes of each component that has more than one.
    func components() -> (numbers: [Int32], cyclic: [[Int32]]) {
        var numbers = [Int32](repeating: -1, count: nodeCount)
        var cyclic: [[Int32]] = []
        var order = [Int32](repeating: -1, count: nodeCount)
        var lowest = order
        var open: [Int32] = []
        var path: [(node: Int32, edge: Int32)] = []
        var (visited, componentCount) = (Int32(0), Int32(0))
        func enter(_ node: Int32) {
            order[Int(node)] = visited
            lowest[Int(node)] = visited
            visited += 1
            open.append(node)
            path.append((node, starts[Int(node)]))
        }
        for root in 0..<Int32(nodeCount) where order[Int(root)] < 0 {
            enter(root)
            while let (node, edge) = path.last {
                if edge < starts[Int(node) + 1] {
                    path[path.count - 1].edge += 1
                    let next = edges[Int(edge)].to
                    if order[Int(next)] < 0 {
                        enter(next)
                    } else if numbers[Int(next)] < 0 {
                        lowest[Int(node)] = min(lowest[Int(node)], order[Int(next)])
                    }
                    continue
                }
                path.removeLast()
                if let parent = path.last?.node {
                    lowest[Int(parent)] = min(lowest[Int(parent)], lowest[Int(node)])
                }
                guard lowest[Int(node)] == order[Int(node)] else { continue }
                let first = open.lastIndex(of: node) ?? 0
                for member in open[first...] { numbers[Int(member)] = componentCount }
                if open.count - first > 1 { cyclic.append(Array(open[first...])) }
                open.removeSubrange(first...)
                componentCount += 1
            }
        }
        return (numbers, cyclic)
    }
}
