/// What becomes of the messages from one node to another, and what did.
///
/// A rule of the fault proxy applies to one direction of a pair.
public struct LinkRule: Hashable, Sendable {
    public enum Cut: String, Sendable {
        case open
        /// Messages vanish; the connection stays.
        case drop
        /// Nothing is passed on any more: messages wait, and come late when the link is back.
        case hold
        /// Connections are reset, and new ones as soon as they say who they are.
        case reset
        /// The receiver loses its connections. The sender keeps them, and what it sends vanishes; when the link is back
        /// it loses them too.
        case halfOpen = "half-open"
    }
    public var cut = Cut.open
    /// Added to every message, in milliseconds.
    public var delayMilliseconds: ClosedRange<Int> = 0...0
    /// Of a thousand messages.
    public var lossPerMille = 0
    public var duplicatesPerMille = 0
    /// Held back until the next one has passed.
    public var reorderedPerMille = 0
    /// One bit is turned; the receiver has to notice.
    public var corruptedPerMille = 0

    public init(cut: Cut = .open) { self.cut = cut }
    public static let open = LinkRule()
    public var isOpen: Bool { self == .open }

    /// Every message comes so much later, and none overtakes another.
    static func late(_ milliseconds: ClosedRange<Int>) -> LinkRule {
        var rule = LinkRule()
        rule.delayMilliseconds = milliseconds
        return rule
    }

    /// A line that loses, delays, doubles and reorders a little of everything.
    public static let poor: LinkRule = {
        var rule = LinkRule()
        rule.delayMilliseconds = 5...60
        rule.lossPerMille = 30
        rule.duplicatesPerMille = 30
        rule.reorderedPerMille = 50
        return rule
    }()
}

public struct LinkCounters: Hashable, Sendable {
    public var forwarded = 0
    public var dropped = 0
    public var held = 0
    public var resets = 0
    /// Connections of which only the sender's end was left.
    public var halfOpened = 0
    public var delayed = 0
    public var duplicated = 0
    public var reordered = 0
    public var corrupted = 0

    /// How much harm was done: what a fault shows as evidence.
    public var disturbed: Int { dropped + held + resets + halfOpened + delayed + duplicated + reordered + corrupted }
}

/// From one node to another, by their places in the cluster.
public struct Link: Hashable, Sendable {
    public var from: Int
    public var to: Int
    public init(_ from: Int, _ to: Int) {
        self.from = from
        self.to = to
    }
}

extension Link {
    /// Both directions of every pair of nodes.
    static func all(of count: Int) -> Set<Link> { around(Array(0..<count), of: count) }

    /// Everything from and to these nodes: without it each of them is alone.
    static func around(_ nodes: [Int], of count: Int) -> Set<Link> {
        Set(nodes.flatMap { node in (0..<count).filter { $0 != node }.flatMap { [Link(node, $0), Link($0, node)] } })
    }

    /// Both directions between two sides.
    static func between(_ left: [Int], _ right: [Int]) -> Set<Link> {
        Set(left.flatMap { a in right.flatMap { b in [Link(a, b), Link(b, a)] } })
    }
}
