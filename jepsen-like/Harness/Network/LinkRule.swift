/// The faults that the proxy applies to messages in one direction between two nodes.
public struct LinkRule: Hashable, Sendable {
    /// The way in which a link is cut, if it is.
    public enum Cut: String, Sendable {
        case open
        /// Messages are dropped, but the connection stays open.
        case drop
        /// Messages are held and delivered when the link heals.
        case hold
        /// Existing connections are reset, and new ones are reset as soon as their sender is identified.
        case reset
        /// The receiver's connections are closed. The sender's stay open, with all data dropped, until the link heals
        /// and closes them too.
        case halfOpen = "half-open"
    }
    public var cut = Cut.open
    /// The range of the delay that is added to every message.
    public var delayMilliseconds: ClosedRange<Int> = 0...0
    /// The rate at which the link carries messages, or nil for no limit. Those that wait are all buffered.
    public var bytesPerSecond: Int?
    /// The number of messages dropped per thousand.
    public var lossPerMille = 0
    public var duplicatesPerMille = 0
    /// The number of messages per thousand that are held back until the next message has passed.
    public var reorderedPerMille = 0
    /// The number of messages per thousand that get one bit flipped, which the receiver must detect.
    public var corruptedPerMille = 0

    public init(cut: Cut = .open) { self.cut = cut }
    public static let open = LinkRule()
    public var isOpen: Bool { self == .open }

    /// Returns a rule that delays every message without reordering any.
    static func delayed(_ milliseconds: ClosedRange<Int>) -> LinkRule {
        var rule = LinkRule()
        rule.delayMilliseconds = milliseconds
        return rule
    }

    /// A link that delays every message slightly and drops, duplicates or reorders a few percent of them.
    public static let flaky: LinkRule = {
        var rule = LinkRule()
        rule.delayMilliseconds = 5...60
        rule.lossPerMille = 30
        rule.duplicatesPerMille = 30
        rule.reorderedPerMille = 50
        return rule
    }()
}

/// Counts what the proxy did to the messages and connections of one link.
public struct LinkCounters: Hashable, Sendable {
    public var forwarded = 0
    public var forwardedBytes = 0
    public var dropped = 0
    public var held = 0
    public var resets = 0
    /// The number of connections that were left open on the sender's side only.
    public var halfOpened = 0
    public var delayed = 0
    public var duplicated = 0
    public var reordered = 0
    public var corrupted = 0

    /// The total number of affected messages and connections, which a nemesis reports as evidence.
    public var disturbed: Int { dropped + held + resets + halfOpened + delayed + duplicated + reordered + corrupted }
}

/// A one-way link between two nodes, which are identified by their indices.
public struct Link: Hashable, Sendable {
    public var from: Int
    public var to: Int
    public init(_ from: Int, _ to: Int) {
        self.from = from
        self.to = to
    }
}

extension Link {
    /// Returns the links in both directions between every pair of nodes.
    static func all(of count: Int) -> Set<Link> { around(Array(0..<count), of: count) }

    /// Returns all links from and to these nodes. Cutting them isolates each of the nodes.
    static func around(_ nodes: [Int], of count: Int) -> Set<Link> {
        Set(nodes.flatMap { node in (0..<count).filter { $0 != node }.flatMap { [Link(node, $0), Link($0, node)] } })
    }

    /// Returns the links in both directions between two groups of nodes.
    static func between(_ left: [Int], _ right: [Int]) -> Set<Link> {
        Set(left.flatMap { a in right.flatMap { b in [Link(a, b), Link(b, a)] } })
    }
}
