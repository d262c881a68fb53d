/// Whether dependencies contradict real time.
///
/// A cycle that needs real time needs it once: of two places where one transaction ended before another began, one can
/// always be left out. So it is enough to know for each transaction the latest invocation among all that must come
/// before it. Going through the transactions from the last invocation to the first and marking all that can be reached
/// finds that with one look at each edge, and without an edge for any pair in time.
///
/// The pass also works on a graph with cycles.
enum RealTimeOrder {
    /// - Parameter transactions: ascending by invocation.
    /// - Returns: transactions that must come before one which had ended before they began.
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
                for place in graph.edgePlaces(from: Int(node)) {
                    let next = Int(graph.edges[place].to)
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
