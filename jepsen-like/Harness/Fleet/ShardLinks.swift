import Client
import ClusterTools
import Posix

/// The proxy through which the shards of a fleet reach each other's HTTP ports. Clients do not use it.
///
/// A connection does not show which shard opened it, so a cut affects all requests to a node.
struct ShardLinks: Sendable {
    /// Stands for every sender.
    private static let otherShards = -2

    let proxy = FaultProxy(dialect: .stream, seed: 0)
    /// The base URL under which other shards know each node.
    let addresses: [String]

    /// - Parameter taken: Ports that are reserved for the nodes, which do not listen yet.
    init(to nodes: [Endpoint], avoiding taken: Set<Int>) async throws(HarnessError) {
        let free = try mappingToolErrors { () throws(ToolError) in try LoopbackPorts.free(nodes.count + taken.count) }
        let ports = free.filter { !taken.contains($0) }.prefix(nodes.count)
        addresses = ports.map { Endpoint(host: "127.0.0.1", port: $0).url }
        for (nodeIndex, port) in ports.enumerated() {
            try await proxy.listen(for: nodeIndex, from: Self.otherShards, port: port, target: nodes[nodeIndex])
        }
    }

    static func links(to nodeIndices: [Int]) -> Set<Link> { Set(nodeIndices.map { Link(otherShards, $0) }) }
}

extension MnemeDatabase {
    var shardNames: [String] { shards.indices.map(LocalFleet.shardName) }
}

extension TestBed {
    /// Returns a client that tries these nodes in turn, with the administrator's key once that exists.
    func client(of nodeIndices: some Sequence<Int>, within limit: Duration = .seconds(20)) -> MemoryClient {
        let key = IssuedKey.administrator(of: self)?.secret
        let options = ClientOptions(
            apiKey: key, attemptTimeoutMilliseconds: 5_000, callTimeoutMilliseconds: limit.milliseconds,
            givesUpWhenNobodyListens: false)
        return MemoryClient(endpoints: nodeIndices.map(database.endpoint), options: options)
    }
}
