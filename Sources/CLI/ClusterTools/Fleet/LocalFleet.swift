import Client
import Foundation
import Posix

/// A fleet on this machine: one local cluster for each shard, in the subdirectories `s1`, `s2` and so on.
///
/// The nodes take consecutive HTTP ports, shard by shard, and `s1` is the root.
public struct LocalFleet: Sendable {
    /// With five nodes each, the HTTP ports of this many shards still end below the first Raft port.
    public static let shardsMax = 16
    /// An empty file in the directory of a shard that has joined. With it, a restart needs no API key.
    private static let joinedMarker = "joined"
    private static let spreadLimit = Duration.seconds(30)

    public let directory: String
    public let clusters: [LocalCluster]

    public static func shardName(_ index: Int) -> String { "s\(index + 1)" }

    /// Plans the fleet, without starting a node.
    /// - Parameters:
    ///   - options: The size of each shard, the fleet's directory and the first port.
    ///   - regions: The regions that the shards take in turn.
    ///   - serveArguments: Flags for every node.
    /// - Throws: If a port is in use, or the directory holds something else.
    public init(
        shards: Int, options: ClusterUp.Options, regions: [String] = [], serveArguments: [String] = [],
        executable: String = SystemText.ownExecutable()
    ) throws(ToolError) {
        directory = options.directory
        try Self.check(directory, holdsAtMost: shards)
        let layouts = try (0..<shards).map { (index) throws(ToolError) -> ClusterLayout in
            var shard = options
            shard.directory += "/" + Self.shardName(index)
            shard.basePort += index * options.nodes
            return try shard.layout()
        }
        // With seeds, the shards find each other again after a change of the base port.
        let seeds = ["--seeds", layouts[0].members.map(\.endpoint.url).joined(separator: ",")]
        clusters = layouts.enumerated().map { index, layout in
            var layout = layout
            let region = regions.isEmpty ? [] : ["--region", regions[index % regions.count]]
            layout.serveArguments = seeds + region + serveArguments
            return LocalCluster(layout: layout, executable: executable)
        }
    }

    private static func check(_ directory: String, holdsAtMost shards: Int) throws(ToolError) {
        let exists = { (path: String) in FileManager.default.fileExists(atPath: "\(directory)/\(path)") }
        if exists("node-1") {
            throw ToolError("\(directory) holds a cluster of `mneme cluster up`, not a fleet; use another directory")
        }
        let found = (0...).first { !exists("\(shardName($0))/\(joinedMarker)") } ?? 0
        if found > shards {
            throw ToolError(
                "\(directory) holds a fleet of \(found) shards, not \(shards); use --shards \(found) or another directory"
            )
        }
    }

    /// Makes a fleet of the running clusters, unless an earlier run has done so.
    public func assemble() async throws(ToolError) {
        let markers = clusters.map { "\($0.layout.directory)/\(Self.joinedMarker)" }
        guard !markers.allSatisfy(FileManager.default.fileExists) else { return }
        do throws(ClientError) {
            try await Self.assemble(clusters.map { (MemoryClient(endpoints: $0.endpoints), $0.endpoints.map(\.url)) })
        } catch {
            throw ToolError("make a fleet of the shards", error)
        }
        for path in markers where !FileManager.default.createFile(atPath: path, contents: nil) {
            throw ToolError("create \(path)", errno: errno)
        }
    }

    /// Makes the first cluster the root, adds those that have not joined, and waits until each knows all the others.
    /// - Parameter shards: A client of each cluster, and the base URLs at which the others reach it.
    public static func assemble(_ shards: [(client: MemoryClient, addresses: [String])]) async throws(ClientError) {
        guard let first = shards.first else { return }
        let root = FleetClient(first.client)
        let known = try await root.status()?.shards.map(\.name) ?? []
        if known.isEmpty { try await root.found(as: shardName(0), at: first.addresses) }
        for (index, shard) in shards.enumerated().dropFirst() where !known.contains(shardName(index)) {
            try await root.add(shardName(index), at: shard.addresses, key: shard.client.options.apiKey)
        }
        let deadline = ContinuousClock.now + spreadLimit
        for shard in shards {
            while try await FleetClient(shard.client).status()?.shards.count ?? 0 < shards.count {
                guard .now < deadline else {
                    throw .unexpectedAnswer(
                        endpoint: shard.client.endpoints[0],
                        reason: "after \(spreadLimit) it still does not know all shards; see its log")
                }
                try await FleetClient.pause(for: ClusterPoller.pollInterval)
            }
        }
    }
}
