/// Two nodes, without an order.
public struct NodePair: Hashable, Sendable, Comparable {
    public let lower: NodeID
    public let higher: NodeID

    public init(_ one: NodeID, _ other: NodeID) {
        lower = min(one, other)
        higher = max(one, other)
    }

    public func contains(_ node: NodeID) -> Bool { node == lower || node == higher }

    public static func < (left: NodePair, right: NodePair) -> Bool {
        (left.lower, left.higher) < (right.lower, right.higher)
    }
}

extension Configuration {
    /// Returns false if a voter's broken links leave it without a quorum of the members that respond.
    public func canElect(_ voter: NodeID, despite disconnected: [NodePair], silent: [NodeID]) -> Bool {
        guard disconnected.contains(where: { $0.contains(voter) }) else { return true }
        return hasQuorum { !silent.contains($0) && !disconnected.contains(NodePair(voter, $0)) }
    }
}
