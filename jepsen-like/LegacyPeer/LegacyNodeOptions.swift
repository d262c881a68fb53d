/// The startup options of a model v0.6.3 node.
///
/// The defaults are those of v0.6.3, and only the checks that v0.6.3 performs are applied.
public struct LegacyNodeOptions: Sendable {
    public var host = "127.0.0.1"
    /// The port to listen on; 0 selects a free port.
    public var port = 9077
    /// The write quorum W: the number of nodes, including this one, that must have a write. 0 disables federation and
    /// catch-up.
    public var quorumWrites = 0
    /// The base URLs of the peers. The order matters, because catch-up progress is stored by list position.
    public var quorumPeers: [String] = []
    public var quorumTimeout: Duration = .seconds(2)
    /// The delay between the two attempts to deliver a change.
    var retryPause: Duration = .milliseconds(250)
    /// The time between catch-up passes; zero disables the loop.
    public var catchupInterval: Duration = .seconds(30)
    /// The delay before the first catch-up pass.
    public var catchupDelay: Duration = .seconds(5)
    /// The API key required from every caller. It is never sent to a peer.
    public var apiKey: String?
    /// The file that persists the rows. If nil, the rows are lost when the node stops.
    public var file: String?
    /// The offset added to the machine's clock.
    public var clockOffset: Duration = .zero
    /// The host name in this node's sender id; nil uses the machine's. Nodes on one machine then share an id, as in
    /// v0.6.3.
    public var hostName: String?

    public init(port: Int = 9077) { self.port = port }

    /// Returns the normalized peer URLs. Throws for a duplicate, with which v0.6.3 refuses to start.
    func peers() throws(LegacyNodeError) -> [String] {
        var seen: Set<String> = []
        var peers: [String] = []
        for url in quorumPeers {
            var base = Substring(url.filter { $0 != " " })
            while base.last == "/" { base.removeLast() }
            guard !base.isEmpty else { continue }
            guard seen.insert(base.lowercased()).inserted else {
                throw LegacyNodeError("duplicate peer URL in --quorum-peers: \(base)")
            }
            peers.append(String(base))
        }
        return peers
    }
}

/// An error for a node that cannot start or has an invalid peer list.
public struct LegacyNodeError: Error, CustomStringConvertible {
    public var description: String
    init(_ description: String) { self.description = description }
}
