import Client
import JSON
import Randomness

/// Shared code of the nemeses that target the links between federated stores and the stores outside the cluster.
///
/// Other nemeses target the cluster's own nodes, although a store link may be cut just as the cluster's leader is
/// killed. The evidence is the traffic that the store proxy affected, or a new process id.
extension Nemesis {
    func needsMesh(_ bed: TestBed) -> String? {
        bed.mesh == nil ? "needs stores outside the cluster, which only the workloads 'mesh' and 'titles' have" : nil
    }
}

/// Disrupts the links between federated stores, and sometimes kills the cluster's leader at the same time.
public struct StoreLinksNemesis: Nemesis {
    public let name = "stores-cut"
    public let summary = "links between stores are reset, held, muted or slowed, in one direction or both"
    public let holdMilliseconds = 1_500...7_000
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsMesh(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mesh = bed.mesh else { return nil }
        let count = StoreMesh.names.count
        let first = Int.random(in: 0..<count, using: &rng)
        let others = (0..<count).filter { $0 != first }
        let second = rng.pick(others)
        let links: Set<Link>
        switch Int.random(in: 0..<6, using: &rng) {
        case 0: links = [Link(first, second)]
        case 1: links = Link.between([first], [second])
        case 2: links = Set(others.map { Link(first, $0) })
        case 3: links = Set(others.map { Link($0, first) })
        case 4: links = Link.between([first], others)
        default: links = Link.all(of: count)
        }
        let delay = Int.random(in: 50...1_500, using: &rng)
        let rule = rng.pick([StoreRule.reset, .hold, .mute, .slow(delay)])
        let before = await mesh.proxy.disturbed(on: links)
        await mesh.proxy.set(links, rule)
        // Sometimes kill the leader too: the next leader must resume replication where this one stopped.
        let leader = rng.chance(1, of: 3) ? await bed.database.leader() : nil
        if let leader { try await bed.database.nodes[leader].kill() }
        let detail: JSONValue = [
            "by": .string(rule.name), "leader_killed": .bool(leader != nil),
            "links": .array(
                links.map { "\(StoreMesh.names[$0.from])→\(StoreMesh.names[$0.to])" }.sorted().map { .string($0) }),
        ]
        return InjectedFault(nodes: leader.map { [$0] } ?? [], detail: detail) { () async throws(HarnessError) in
            let disturbed = await mesh.proxy.disturbed(on: links) - before
            await mesh.proxy.set(links, .open)
            if let leader { try await bed.database.start(leader) }
            return disturbed > 0 ? ["disturbed": .integer(Int64(disturbed))] : nil
        }
    }
}

/// Kills one or all of the stores outside the cluster and restarts them.
public struct StoreKillNemesis: Nemesis {
    public let name = "stores-kill"
    public let summary = "stores outside the cluster are killed with SIGKILL and restarted"
    public let holdMilliseconds = 300...6_000
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsMesh(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mesh = bed.mesh else { return nil }
        let storeIndices = Array((1..<StoreMesh.names.count).shuffled(using: &rng).prefix(rng.chance(1, of: 4) ? 3 : 1))
        let before = storeIndices.map { mesh.process(of: $0).processID }
        for storeIndex in storeIndices { try await mesh.process(of: storeIndex).kill() }
        let names = JSONValue.array(storeIndices.map { .string(StoreMesh.names[$0]) })
        return InjectedFault(nodes: [], detail: ["stores": names]) { () async throws(HarnessError) in
            for storeIndex in storeIndices { try await mesh.start(storeIndex) }
            let after = storeIndices.map { mesh.process(of: $0).processID }
            let isNew = zip(before, after).allSatisfy { $0 != nil && $0 != $1 }
            return isNew ? ["killed": .array(before.map { .integer(Int64($0 ?? 0)) })] : nil
        }
    }
}

/// Makes a v0.6.3 node fail, delay or reject the requests of its peers.
public struct LegacyPeerFaultNemesis: Nemesis {
    public static let errors = LegacyPeerFaultNemesis(
        name: "stores-trouble", summary: "a v0.6.3 node responds to its peers with 500 or 401, late, or not at all",
        faults: ["error", "unauthorized", "hang", "hold", "slow-answer", "lost-answer", "cut-off"])
    public static let rejections = LegacyPeerFaultNemesis(
        name: "stores-reject", summary: "a v0.6.3 node rejects every push with 413", faults: ["rejection"])

    public let name: String
    public let summary: String
    public let holdMilliseconds = 1_500...6_000
    private let faults: [String]

    public func skipReason(in bed: TestBed) async -> String? { needsMesh(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mesh = bed.mesh else { return nil }
        let storeIndex = rng.pick(StoreMesh.legacyIndices)
        let fault = rng.pick(faults)
        let before = await mesh.proxy.forwardedChunks(to: storeIndex)
        try await mesh.setFault(fault, at: storeIndex)
        let detail: JSONValue = ["store": .string(StoreMesh.names[storeIndex]), "fault": .string(fault)]
        return InjectedFault(nodes: [], detail: detail) { () async throws(HarnessError) in
            let asked = await mesh.proxy.forwardedChunks(to: storeIndex) - before
            try await mesh.setFault("none", at: storeIndex)
            return asked > 0 ? ["requests": .integer(Int64(asked))] : nil
        }
    }
}
