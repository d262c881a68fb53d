import JSON
import Randomness
import ShimState

/// Makes the syncs of any set of nodes slow, or hang, for longer than a node may take to report it. The nodes must
/// survive that, and recover without a restart.
struct SlowDisksNemesis: Nemesis {
    enum Kind: String {
        case slow = "slow-disks"
        case hungMinority = "hung-minority"
        case hungMajority = "hung-majority"
    }

    private let kind: Kind
    let holdMilliseconds = 14_000...15_000

    init(_ kind: Kind) { self.kind = kind }

    var name: String { kind.rawValue }
    var summary: String {
        switch kind {
        case .slow: "every sync takes 0.4 to 1.1 s, mostly on all nodes"
        case .hungMinority: "no sync completes on a minority of the nodes"
        case .hungMajority: "no sync completes on a majority of the nodes, mostly beside a sound leader"
        }
    }

    func skipReason(in bed: TestBed) async -> String? { needsShims(bed) ?? needsNodes(3, bed) }

    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let shims = bed.mneme?.options.shims, let leader = await bed.database.leader() else { return nil }
        let nodes = targets(among: Targets.running(bed), leader: leader, &rng)
        var faults = disk_shim_faults()
        faults.sync_stall_milliseconds = kind == .slow ? rng.pick([400, 700, 1_100, 1_100]) : 600_000
        let before = try Self.stalls(of: nodes, shims)
        for node in nodes { try shims.setDisk(node, faults) }
        let detail = kind == .hungMajority ? .null : bed.serving(except: kind == .slow ? [] : nodes)
        return InjectedFault(nodes: nodes, detail: detail) { [faults] () async throws(HarnessError) in
            for node in nodes { try shims.setDisk(node, disk_shim_faults()) }
            // The shim counts a sync when it ends.
            await pause(.milliseconds(200))
            let count = try Self.stalls(of: nodes, shims) - before
            guard count > 0 else { return nil }
            return ["syncs_stalled": .count(count), "by_ms": .count(Int(faults.sync_stall_milliseconds))]
        }
    }

    private func targets(among running: [Int], leader: Int, _ rng: inout SplitMix64) -> [Int] {
        let nodes = running.shuffled(using: &rng)
        let isUsual = rng.chance(3, of: 4)
        switch kind {
        case .slow: return isUsual ? nodes : Array(nodes.prefix(Int.random(in: 1...nodes.count, using: &rng)))
        case .hungMinority: return Array(nodes.prefix((nodes.count - 1) / 2))
        case .hungMajority: return Array(nodes.filter { !isUsual || $0 != leader }.prefix(nodes.count / 2 + 1))
        }
    }

    private static func stalls(of nodes: [Int], _ shims: Shims) throws(HarnessError) -> Int {
        var count = 0
        for node in nodes { count += Int(try shims.diskCounters(node).stalls) }
        return count
    }
}
