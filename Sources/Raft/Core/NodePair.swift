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
