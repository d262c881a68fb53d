/// Finds dependencies that contradict real-time order.
///
/// A cycle never needs more than one real-time edge, because one of any two can always be eliminated. It is therefore
/// enough to know, for each transaction, the latest invocation among those that must precede it. Marking the reachable
/// nodes from each transaction, in reverse invocation order, finds that with one visit per edge and without creating
/// any real-time edges.
///
/// The pass also works on a graph with cycles.
enum RealTimeOrder {
    /// - Parameter transactions: the transactions in invocation order.
    /// - Returns: the transactions that must precede one that completed before their invocation.
    static func contradictions(_ graph: DependencyGraph, _ transactions: [ListAppendHistory.Transaction]) -> [Int32] {
        var isMarked = [Bool](repeating: false, count: graph.nodeCount)
        var found: [Int32] = []
        var open: [Int32] = []
        for start in transactions.indices.reversed() where !isMarked[start] {
            let invoked = transactions[start].invoked
            var isContradicted = false
            isMarked[start] = true
            open.append(Int32(start))
            while let node = open.popLast() {
                if Int(node) < transactions.count, transactions[Int(node)].completed < invoked { isContradicted = true }
                for index in graph.edgeIndexes(from: Int(node)) {
                    let next = Int(graph.edges[index].to)
                    if isMarked[next] { continue }
                    isMarked[next] = true
                    open.append(Int32(next))
                }
            }
            if isContradicted { found.append(Int32(start)) }
        }
        return found
    }
}
