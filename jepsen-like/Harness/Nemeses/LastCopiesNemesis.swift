import Client
import JSON
import Randomness
import ShimState

/// The roles of the 2f + 1 nodes in a `last-copies` fault.
struct CopyRoles: Hashable, Sendable {
    /// The f nodes that fall behind.
    var laggards: [Int]
    /// The one up-to-date node that ends up connected to the lagging nodes.
    var witness: Int
    /// The other f up-to-date nodes.
    var others: [Int]

    /// - Returns: Nil for an even node count, where the witness and the lagging nodes would not form a majority.
    init?(count: Int, leader: Int, witnessLeads: Bool, _ rng: inout SplitMix64) {
        guard count >= 3, count % 2 == 1 else { return nil }
        let followers = (0..<count).filter { $0 != leader }.shuffled(using: &rng)
        laggards = followers.prefix(count / 2).sorted()
        let holders = [leader] + followers.dropFirst(count / 2)
        let witness = witnessLeads ? leader : rng.pick(Array(holders.dropFirst()))
        self.witness = witness
        others = holders.filter { $0 != witness }.sorted()
    }
}

/// Leaves the only reachable copy of the latest writes on a node that has just lost power.
///
/// A nemesis that checks that every majority holds all acknowledged writes, even a majority in which the only node with
/// those writes had a disk fault.
///
/// With 2f + 1 nodes:
/// 1. f nodes are cut off and fall behind. The other f + 1, including the leader, keep acknowledging writes, so each of
///    them is needed for the quorum.
/// 2. One of these, the witness, has a disk fault for a while and then loses power.
/// 3. At the same moment the other up-to-date nodes are cut off, and the f lagging nodes are reconnected.
/// 4. The witness restarts and forms a majority with the lagging nodes. It must have every acknowledged write, or must
///    not become leader.
///
/// The fault lasts until that majority has elected a leader, however slowly the witness starts. It is proven only by
/// that election, and by a write that was acknowledged without the lagging nodes. Only the witness's disk may be faulty.
public struct LastCopiesNemesis: Nemesis {
    /// The fault on the witness's disk.
    public enum DiskFault: String, Sendable, CaseIterable {
        case well
        /// Syncs are slow, and then hang. Nothing may be acknowledged that waits for a hanging one.
        case stall
        case syncError = "sync-error"
        case full
        /// A bit in the log is flipped after the power loss.
        case damage
        /// The disk is healthy, but the log has just rolled over to a new segment.
        case newFile = "new-file"
    }
    public let name: String
    public let summary: String
    public let holdMilliseconds = 800...1_200
    /// Leaders and followers track the durability of their logs in different code, so each is the witness in turn.
    public var provenMin: Int { diskFault == .stall ? 2 : 1 }
    private let diskFault: DiskFault?

    /// - Parameter diskFault: The disk fault to inject, or nil to pick a random one each time.
    public init(_ diskFault: DiskFault? = nil) {
        self.diskFault = diskFault
        name = "last-copies" + (diskFault.map { "-\($0.rawValue)" } ?? "")
        summary =
            "only one node with the latest writes stays reachable, and it loses power"
            + (diskFault.map { " (disk: \($0.rawValue))" } ?? "")
    }

    public func skipReason(in bed: TestBed) async -> String? {
        if bed.database.nodes.count % 2 == 0 { return "needs an odd number of nodes" }
        return needsShims(bed) ?? needsProxy(bed) ?? needsNodes(3, bed)
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, let shims = mneme.options.shims,
            Targets.running(bed).count == mneme.nodes.count
        else { return nil }
        try await mneme.waitUntilAllSettled(within: .seconds(120))
        let witnessLeads = provenMin == 2 ? bed.recorded(name).count % 2 == 1 : rng.chance(1, of: 2)
        guard let leader = await mneme.leader(),
            let roles = CopyRoles(count: mneme.nodes.count, leader: leader, witnessLeads: witnessLeads, &rng)
        else { return nil }
        // `full` simulates a copy-on-write disk that fails an append partway. That stops the node, which small-disk
        // runs do not allow.
        let diskFault = diskFault ?? rng.pick(DiskFault.allCases.filter { $0 != .full || !mneme.options.hasSmallDisks })
        let links = Link.all(of: mneme.nodes.count)
        await proxy.set(Link.around(roles.laggards, of: mneme.nodes.count), LinkRule(cut: .drop))
        await pause(.milliseconds(300))
        guard await bed.awaitAcknowledgedChange(within: .seconds(10)), await mneme.leader() == leader else {
            await proxy.set(links, .open)
            return nil
        }
        let harm: [(String, JSONValue)]
        do throws(HarnessError) {
            harm = try await Self.injectFaults(roles, diskFault, mneme, proxy, shims, &rng)
            try await mneme.start(roles.witness)
        } catch {
            shims.healDisks([roles.witness])
            await proxy.set(links, .open)
            throw error
        }
        let isDamaged = harm.contains { $0.0 == "damage" }
        // A node with a damaged log may either behave correctly or refuse to start. Without damage it must start.
        if isDamaged { mneme.nodes[roles.witness].allowExit() }
        let elected =
            await mneme.awaitResponse(of: roles.witness)
            ? await mneme.awaitLeader(among: roles.laggards + [roles.witness], within: .seconds(isDamaged ? 3 : 15))
            : nil
        let detail: JSONValue = ["disk": .string(diskFault.rawValue), "led": .bool(witnessLeads)]
        return InjectedFault(nodes: [roles.witness], detail: detail) { () async throws(HarnessError) in
            await proxy.set(links, .open)
            var evidence = harm
            if isDamaged { evidence.append(("refused_to_start", .bool(try await mneme.repair(roles.witness)))) }
            try await mneme.waitUntilAllSettled(within: .seconds(60))
            guard !harm.isEmpty, elected != nil || isDamaged else { return nil }
            bed.record(name, detail)
            return JSONValue.object(JSONObject(evidence)).adding("elected", elected.map { .string($0.node) })
        }
    }

    /// Performs steps 2 and 3 and returns the evidence.
    private static func injectFaults(
        _ roles: CopyRoles, _ diskFault: DiskFault, _ mneme: MnemeDatabase, _ proxy: FaultProxy, _ shims: Shims,
        _ rng: inout SplitMix64
    ) async throws(HarnessError) -> [(String, JSONValue)] {
        let count = mneme.nodes.count
        let before = try shims.diskCounters(roles.witness)
        if let faults = faults(of: diskFault, &rng) {
            // The node is allowed to exit when its disk fails.
            mneme.nodes[roles.witness].allowExit()
            try shims.setDisk(roles.witness, faults)
        }
        if diskFault == .newFile {
            await growLog(of: roles.witness, mneme)
        } else {
            if diskFault == .stall {
                await pause(.milliseconds(600))
                var hanging = disk_shim_faults()
                hanging.sync_stall_milliseconds = 60_000
                try shims.setDisk(roles.witness, hanging)
            }
            await pause(.milliseconds(1_200))
        }
        mneme.nodes[roles.witness].killWithoutWaiting()
        let severed = Link.around(roles.others, of: count)
        let rules = Link.all(of: count).map { ($0, severed.contains($0) ? LinkRule(cut: .drop) : .open) }
        await proxy.set(Dictionary(uniqueKeysWithValues: rules))
        let after = try shims.diskCounters(roles.witness)
        let loss = try await UnsyncedLoss.cutPower(from: [roles.witness], mneme, shims, isTotal: true, &rng)
        var harm: [(String, JSONValue)] = []
        if let evidence = loss.evidence { harm.append(("lost", evidence)) }
        let injected =
            after.stalls + after.sync_errors_injected + after.space_errors_injected
            - (before.stalls + before.sync_errors_injected + before.space_errors_injected)
        if injected > 0 { harm.append(("disk_faults", .integer(Int64(injected)))) }
        // Damage the log only now, when the database has lost its unsynced data and the log holds the only copy.
        if diskFault == .damage, let damage = try LogDamage.flipBit(mneme.dataDirectory(of: roles.witness), &rng) {
            harm.append(("damage", damage))
        }
        return harm
    }

    private static func faults(of diskFault: DiskFault, _ rng: inout SplitMix64) -> disk_shim_faults? {
        var faults = disk_shim_faults()
        switch diskFault {
        case .well, .damage, .newFile: return nil
        case .stall: faults.sync_stall_milliseconds = UInt64.random(in: 80...180, using: &rng)
        case .syncError:
            faults.sync_errors_next = UInt64.random(in: 1...3, using: &rng)
            faults.seed = rng.next()
        case .full:
            faults.space_is_limited = 1
            // The log writes into preallocated space, so it notices a full disk only if overwrites need new space too.
            faults.space_is_copied = 1
            // Usually fail immediately, so that the log hits the full disk before the database does. Otherwise fail at
            // any byte, including in the middle of a record.
            faults.space_bytes = rng.chance(2, of: 3) ? 0 : UInt64.random(in: 0...50_000, using: &rng)
        }
        return faults
    }

    /// Writes until the node starts a new log segment, then waits briefly so that client writes land in it.
    private static func growLog(of nodeIndex: Int, _ mneme: MnemeDatabase) async {
        let directory = mneme.dataDirectory(of: nodeIndex) + "/log"
        let newest = { @Sendable () -> String? in
            RunDirectory.files(below: directory).last { $0.hasSuffix(".log") }
        }
        let old = newest()
        _ = await FillerWrites.write(mneme, bytes: FillerWrites.bytesMax, within: .seconds(8)) { newest() != old }
        await pause(.milliseconds(150))
    }
}
