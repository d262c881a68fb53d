/// How a node is started.
///
/// The defaults are those of v0.6.3, and nothing is checked that the original does not check.
public struct FormerPeerOptions: Sendable {
    public var host = "127.0.0.1"
    /// 0 takes a free one.
    public var port = 9077
    /// W: how many nodes have to have a write, this one included. 0 turns federation off, and with it the catch-up.
    public var quorumWrites = 0
    /// Base URLs. Their order matters: it is how progress is remembered.
    public var quorumPeers: [String] = []
    public var quorumTimeout: Duration = .seconds(2)
    /// Zero turns the loop off.
    public var catchupInterval: Duration = .seconds(30)
    /// Before the first pass.
    public var catchupDelay: Duration = .seconds(5)
    /// Asked of every caller, but never sent to a peer.
    public var apiKey: String?
    /// Rows are kept here; nil: they die with the node.
    public var file: String?
    /// Added to the machine's clock.
    public var clockOffset: Duration = .zero
    /// Names this node to others; nil: the machine's. Nodes on one machine share it, as they do in v0.6.3.
    public var hostName: String?

    public init(port: Int = 9077) { self.port = port }

    /// What the original refuses to start with.
    func peers() throws(FormerPeerError) -> [String] {
        var seen: Set<String> = []
        var peers: [String] = []
        for url in quorumPeers {
            var base = Substring(url.filter { $0 != " " })
            while base.last == "/" { base.removeLast() }
            guard !base.isEmpty else { continue }
            guard seen.insert(base.lowercased()).inserted else {
                throw FormerPeerError("duplicate peer URL in --quorum-peers: \(base)")
            }
            peers.append(String(base))
        }
        return peers
    }
}

/// The node cannot start.
public struct FormerPeerError: Error, CustomStringConvertible {
    public var description: String
    init(_ description: String) { self.description = description }
}
