/// Records where a node runs, and forgets the sites of nodes that have left the cluster.
public struct ReportSiteCommand: CommandDefinition {
    static let number: UInt8 = 175
    static let featureLevel = FeatureLevel.fleet

    public var site: NodeSite
    public var departed: [UInt64]
    public init(_ site: NodeSite, departed: [UInt64] = []) {
        self.site = site
        self.departed = departed
    }

    package func write(to writer: inout ByteWriter) {
        site.write(to: &writer)
        writer.varint(UInt64(departed.count))
        for node in departed { writer.varint(node) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        site = try NodeSite(from: &reader)
        departed = []
        for _ in 0..<(try reader.length("departed nodes", max: Sites.nodesMax)) {
            departed.append(try reader.varint("departed node"))
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let others = context.sites.nodes.filter { $0.node != site.node && !departed.contains($0.node) }
        let nodes = (others + [site]).sorted { $0.node < $1.node }
        guard nodes != context.sites.nodes, nodes.count <= Sites.nodesMax else { return .counted(0) }
        context.sites = Sites(version: context.index, nodes: nodes)
        try context.put(.sites, [.integer(1), context.sites.stored])
        return .counted(1)
    }
}
