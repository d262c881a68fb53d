// The faults that only a fleet can have: shards that cannot reach each other, and a root that is down.

import Client
import JSON
import Randomness

/// Makes one or two shards unreachable for the others, while clients still reach them. The evidence is the traffic that
/// the proxy affected.
public struct ShardCutNemesis: Nemesis {
    public let name = "shard-cut"
    public let summary = "requests between the shards of a fleet are held, or their connections are reset"
    public let holdMilliseconds = 1_000...7_000
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsFleet(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let proxy = bed.mneme?.shardLinks?.proxy else { return nil }
        let count = rng.chance(1, of: 3) ? 2 : 1
        let nodeIndices = Array(bed.database.shards.shuffled(using: &rng).prefix(count).joined())
        let cut = rng.pick([LinkRule.Cut.hold, .reset])
        return await PartitionNemesis.disturb(
            proxy, ShardLinks.links(to: nodeIndices), LinkRule(cut: cut), nodeIndices, ["by": .string(cut.rawValue)])
    }
}

/// Kills the whole root shard, and requires that each other shard's own namespace can be written and read through every
/// remaining node. The evidence is the number of those writes.
public struct RootDownNemesis: Nemesis {
    public let name = "root-down"
    public let summary = "all nodes of a fleet's root shard are killed, and the other shards must serve"
    public let holdMilliseconds = 300...2_000
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsFleet(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let root = mneme.shards.first else { return nil }
        for nodeIndex in root { try await mneme.nodes[nodeIndex].kill() }
        let others = root.upperBound..<mneme.nodes.count
        let namespaces = mneme.shardNames.dropFirst().map(FleetWorkload.home)
        let failures = await withTaskGroup(of: String?.self) { group in
            for nodeIndex in others {
                for namespace in namespaces { group.addTask { await Self.probe(namespace, through: nodeIndex, bed) } }
            }
            return await group.reduce(into: [String]()) { if let failure = $1 { $0.append(failure) } }
        }
        if let failure = failures.first { throw HarnessError(failure, isFinding: !Task.isCancelled) }
        return InjectedFault(nodes: Array(root)) { () async throws(HarnessError) in
            for nodeIndex in root { try await mneme.start(nodeIndex) }
            return ["writes": .integer(Int64(others.count * namespaces.count))]
        }
    }

    /// The client retries for 20 s, because the shards may still be recovering from the previous fault.
    /// - Returns: What failed, or nil.
    private static func probe(_ namespace: String, through nodeIndex: Int, _ bed: TestBed) async -> String? {
        let client = bed.client(of: [nodeIndex])
        let memory = JSONObject([("title", "probe"), ("content", "no root"), ("namespace", .string(namespace))])
        do throws(ClientError) {
            let id = try await client.document("POST", "/api/v1/memories", body: memory)["id"]?.stringValue ?? ""
            _ = try await client.document("GET", "/api/v1/memories/\(id)")
            _ = try await client.document("GET", "/api/v1/memories?namespace=\(namespace)")
            return nil
        } catch {
            return
                "with the root shard stopped, \(bed.database.name(of: nodeIndex)) did not serve \(namespace): \(error)"
        }
    }
}
