/// The vocabulary as two character tries: one for pieces that start a word and one for pieces that continue it. The
/// longest matching piece is found in one walk.
///
/// Characters are compared by scalar value, because Swift's strings would treat equivalent characters as equal.
struct TokenTrie: Sendable {
    enum Root: Int32 {
        case beginning = 0
        case continuation = 1
    }

    /// The keys of an open-addressing hash table of edges: (node, character) + 1, with 0 for an empty slot. `targets`
    /// holds the node that each edge leads to.
    private var edges: [UInt64]
    private var targets: [Int32] = []
    private var edgeCount = 0
    private var shift: UInt64
    /// For each node, the token that ends there, or -1 for none.
    private var tokens: [Int32] = [-1, -1]

    init() {
        edges = Array(repeating: 0, count: 1 << 18)
        targets = Array(repeating: 0, count: 1 << 18)
        shift = 64 - 18
    }

    /// Adds a piece. If it is already there, the new token replaces the old one.
    mutating func insert(_ piece: some Sequence<Unicode.Scalar>, under root: Root, token: Int32) {
        var node = root.rawValue
        for scalar in piece {
            let edge = TokenTrie.edge(node, scalar)
            let index = slot(of: edge)
            if edges[index] == edge {
                node = targets[index]
                continue
            }
            node = Int32(tokens.count)
            tokens.append(-1)
            edges[index] = edge
            targets[index] = node
            edgeCount += 1
            if edgeCount * 2 > edges.count { grow() }
        }
        tokens[Int(node)] = token
    }

    /// Returns the longest piece that matches `word` at `start`.
    /// - Returns: Nil if no piece matches.
    func longest(in word: [Unicode.Scalar], from start: Int, under root: Root) -> (token: Int32, end: Int)? {
        var best: (token: Int32, end: Int)?
        forEachPiece(in: word, from: start, under: root) { best = ($0, $1) }
        return best
    }

    /// Calls `body` with every piece that matches `word` at `start`, shortest first.
    func forEachPiece(
        in word: [Unicode.Scalar], from start: Int, under root: Root, _ body: (_ token: Int32, _ end: Int) -> Void
    ) {
        var node = root.rawValue
        for index in start..<word.count {
            let edge = TokenTrie.edge(node, word[index])
            let slot = self.slot(of: edge)
            guard edges[slot] == edge else { break }
            node = targets[slot]
            let token = tokens[Int(node)]
            if token >= 0 { body(token, index + 1) }
        }
    }

    private static func edge(_ node: Int32, _ scalar: Unicode.Scalar) -> UInt64 {
        (UInt64(UInt32(bitPattern: node)) << 21 | UInt64(scalar.value)) + 1
    }

    /// Returns the edge's slot, or the empty slot where it belongs. At least half of the slots are empty.
    private func slot(of edge: UInt64) -> Int {
        var index = Int(truncatingIfNeeded: (edge &* 0x9e37_79b9_7f4a_7c15) >> shift)
        while edges[index] != 0 && edges[index] != edge { index = (index + 1) & (edges.count - 1) }
        return index
    }

    private mutating func grow() {
        let old = zip(edges, targets)
        shift -= 1
        edges = Array(repeating: 0, count: edges.count * 2)
        targets = Array(repeating: 0, count: edges.count)
        for (edge, target) in old where edge != 0 {
            let index = slot(of: edge)
            edges[index] = edge
            targets[index] = target
        }
    }
}
