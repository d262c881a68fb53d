import MnemeHTTPClient
import MnemeStore

/// Where a node runs, and how it finds the other shards of its fleet.
public struct SiteOptions: Hashable, Sendable {
    static let seedsMax = 64

    public var region: String?
    public var zone: String?
    /// The region that the cluster's leader should be in.
    public var leaderRegion: String?
    /// The base URL at which other shards reach this node, if it is not the listener's own.
    var url: String?
    var seeds: [Endpoint] = []

    public init() {}

    /// Validates the flags of `mneme serve`.
    /// - Parameter usesTLS: Whether addresses without a scheme mean `https`.
    public init(
        region: String?, zone: String?, leaderRegion: String?, url: String?, seeds: String?, usesTLS: Bool
    ) throws(ServeConfiguration.Problem) {
        for case (let flag, let name?) in [("--region", region), ("--zone", zone), ("--leader-region", leaderRegion)]
        where !NodeSite.isName(name) {
            throw .init(
                "\(flag) must be 1 to \(NodeSite.nameBytesMax) letters, digits, '-', '_' or '.' (got '\(name)')")
        }
        if leaderRegion != nil, region == nil { throw .init("--leader-region needs --region, this node's own region") }
        self.region = region
        self.zone = zone
        self.leaderRegion = leaderRegion
        self.url = try Self.endpoints(url, of: "--advertise-url", countMax: 1, usesTLS: usesTLS).first?.url
        self.seeds = try Self.endpoints(seeds, of: "--seeds", countMax: Self.seedsMax, usesTLS: usesTLS)
    }

    private static func endpoints(
        _ text: String?, of flag: String, countMax: Int, usesTLS: Bool
    ) throws(ServeConfiguration.Problem) -> [Endpoint] {
        guard let text else { return [] }
        let endpoints: [Endpoint]
        do { endpoints = try Endpoint.list(parsing: text, trust: usesTLS ? .system : nil) } catch {
            throw .init("\(flag): \(error)")
        }
        guard endpoints.count <= countMax else {
            throw .init("\(flag) takes \(countMax == 1 ? "one address" : "at most \(countMax) addresses")")
        }
        for endpoint in endpoints {
            guard endpoint.socketPath == nil, !isWildcard(endpoint.host) else {
                throw .init("\(flag): other machines cannot connect to \(endpoint); give a host name or an IP address")
            }
            guard endpoint.url.utf8.count <= Shard.addressBytesMax else {
                throw .init("\(flag): an address may have at most \(Shard.addressBytesMax) bytes")
            }
        }
        return endpoints
    }

    static func isWildcard(_ host: String) -> Bool { host == "0.0.0.0" || host == "::" }

    /// Whether a flag asks for something that the other members must know.
    var hasSiteFlags: Bool { region != nil || zone != nil || url != nil }
}

extension ServeConfiguration {
    /// Returns what this node reports about itself. On a wildcard address, its URL has the host that Raft advertises.
    func ownSite(boundPort: Int, isVoter: Bool) -> NodeSite {
        let reachable = [host, bootstrap.address?.host].compactMap { $0 }.first { !SiteOptions.isWildcard($0) }
        let own = reachable.map { Endpoint(host: $0, port: boundPort, trust: security == nil ? nil : .system).url }
        return NodeSite(
            node: nodeID, url: site.url ?? own, region: site.region, zone: site.zone, isVoter: isVoter,
            isPreferredLeader: site.region != nil && site.region == site.leaderRegion)
    }
}
