/// Where one node runs, as it reported itself.
public struct NodeSite: Hashable, Sendable, Codable {
    public static let nameBytesMax = 63

    public var node: UInt64
    /// The base URL at which other shards reach the node, or nil if the node cannot tell.
    public var url: String?
    public var region: String?
    public var zone: String?
    public var isVoter: Bool
    /// Whether the node has raised its priority because its region is the one preferred for the leader.
    public var isPreferredLeader: Bool

    public init(
        node: UInt64, url: String? = nil, region: String? = nil, zone: String? = nil, isVoter: Bool = true,
        isPreferredLeader: Bool = false
    ) {
        self.node = node
        self.url = url
        self.region = region
        self.zone = zone
        self.isVoter = isVoter
        self.isPreferredLeader = isPreferredLeader
    }

    /// Whether a text may name a region or a zone. These are the characters of a Kubernetes label's value.
    public static func isName(_ text: String) -> Bool {
        (1...nameBytesMax).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    /// Returns a warning if several voters share a zone whose loss would leave no majority.
    /// - Parameter voters: One element for each voter, which is nil if its site is unknown.
    public static func zoneWarning(voters: [NodeSite?]) -> String? {
        for case let site? in voters {
            guard let zone = site.zone else { continue }
            let count = voters.count { $0?.zone == zone && $0?.region == site.region }
            guard count > 1, voters.count - count <= voters.count / 2 else { continue }
            return "zone \(zone) holds \(count) of \(voters.count) voters, so its loss would leave no majority; "
                + "spread the voters over three zones"
        }
        return nil
    }
}

/// The sites of a cluster's nodes. A cluster has none until one of its nodes has a site flag, or it enters a fleet.
public struct Sites: Hashable, Sendable, Codable {
    /// Twice the members of a cluster, because a removed node stays until the leader has noticed.
    static let nodesMax = 128

    /// The log index of the last change.
    public var version: UInt64
    /// In ascending order of id.
    public var nodes: [NodeSite]

    public init(version: UInt64 = 0, nodes: [NodeSite] = []) {
        self.version = version
        self.nodes = nodes
    }

    public subscript(node: UInt64) -> NodeSite? { nodes.first { $0.node == node } }

    /// The regions that have nodes, sorted.
    public var regions: [String] { Set(nodes.compactMap(\.region)).sorted() }

    public var zoneWarning: String? { NodeSite.zoneWarning(voters: nodes.filter(\.isVoter)) }

    init(_ database: Database) throws(StoreError) {
        guard database.has(.fleet), let body = try database.row("SELECT body FROM sites", [], { $0.blob(0) })
        else {
            self.init()
            return
        }
        try self.init(stored: body)
    }
}

extension Table {
    /// At most one row. `body` is an encoded `Sites`.
    static let sites = Table(110, "sites", key: ["one"], ["body"], move: .stays, export: .omitted, erase: .nothing)
    static let sitesDefinition = "CREATE TABLE sites (one INTEGER PRIMARY KEY CHECK (one = 1), body BLOB NOT NULL)"
}

extension NodeSite: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.varint(node)
        writer.optionalText(url)
        writer.optionalText(region)
        writer.optionalText(zone)
        writer.byte(isVoter ? 1 : 0)
        writer.byte(isPreferredLeader ? 1 : 0)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        node = try reader.varint("node")
        url = try reader.bool("url") ? try reader.text("url", max: Shard.addressBytesMax) : nil
        region = try reader.bool("region") ? try reader.text("region", max: Self.nameBytesMax) : nil
        zone = try reader.bool("zone") ? try reader.text("zone", max: Self.nameBytesMax) : nil
        isVoter = try reader.bool("voter")
        isPreferredLeader = try reader.bool("preferred leader")
    }
}

extension Sites: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.varint(version)
        writer.bodies(nodes)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        version = try reader.varint("version")
        nodes = try reader.bodies("sites", countMax: Self.nodesMax, as: NodeSite.self)
    }
}
