// Every majority has to know what was acknowledged, also the one that has only a single node from the time of the
// acknowledgement, and that one was not well.
//
// Of 2f + 1 nodes:
//  1. f are cut off and fall behind. The other f + 1, the leader among them, go on and acknowledge: each of them is
//     needed.
//  2. One of these, the last witness, has a bad disk for a while. Then its power is cut.
//  3. At the same moment the rest of those who know is cut off, and the f that fell behind are heard again.
//  4. The witness comes back. With them it is a majority: it has to know everything, or must not lead.
//
// No disk but that of the witness may be harmed.

import Client
import JSON
import ShimState

/// Who is who among 2f + 1 nodes.
struct CopyRoles: Hashable, Sendable {
    /// f nodes that fall behind.
    var laggards: [Int]
    /// The one that knows and stays with them.
    var witness: Int
    /// The f others that know.
    var others: [Int]

    /// - Returns: nil for an even number: there the witness and the laggards are no majority.
    init?(count: Int, leader: Int, _ dice: inout Dice) {
        guard count >= 3, count % 2 == 1 else { return nil }
        let followers = (0..<count).filter { $0 != leader }.shuffled(using: &dice)
        laggards = followers.prefix(count / 2).sorted()
        let holders = [leader] + followers.dropFirst(count / 2)
        // What a leader believes of its own disk and what a follower says of its own are different mistakes.
        let witness = dice.chance(1, of: 2) ? leader : dice.pick(Array(holders.dropFirst()))
        self.witness = witness
        others = holders.filter { $0 != witness }.sorted()
    }
}

public struct LastCopiesNemesis: Nemesis {
    /// What is wrong with the disk of the witness.
    public enum Ailment: String, Sendable, CaseIterable {
        case well
        /// Less than half an election timeout: a write may have to wait for two syncs.
        case stall
        case syncError = "sync-error"
        case full
        /// A bit turns after the power cut.
        case damage
        /// Nothing, but its log has just gone on in a new file.
        case newFile = "new-file"
    }
    public let name: String
    public let summary: String
    public let holdMilliseconds = 2_800...3_200
    private let ailment: Ailment?

    /// - Parameter ailment: always this one; nil leaves it to the dice.
    public init(_ ailment: Ailment? = nil) {
        self.ailment = ailment
        name = "last-copies" + (ailment.map { "-\($0.rawValue)" } ?? "")
        summary =
            "of those who know the last writes, one is left, and it lost its power"
            + (ailment.map { " (its disk: \($0.rawValue))" } ?? "")
    }

    public func problem(in bed: TestBed) async -> String? {
        if bed.database.nodes.count % 2 == 0 { return "needs an odd number of nodes" }
        return needsShims(bed) ?? needsProxy(bed) ?? needsNodes(3, bed)
    }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, let shims = mneme.options.shims,
            Targets.running(bed).count == mneme.nodes.count, let leader = await mneme.leader(),
            let roles = CopyRoles(count: mneme.nodes.count, leader: leader, &dice)
        else { return nil }
        // `full` is a copy-on-write disk that refuses an append half-way, which has to end the node.
        let ailment = ailment ?? dice.pick(Ailment.allCases.filter { $0 != .full || !mneme.options.hasSmallDisks })
        let links = Link.all(of: mneme.nodes.count)
        let harm: [(String, JSONValue)]
        do throws(HarnessError) {
            harm = try await Self.harm(roles, ailment, mneme, proxy, shims, &dice)
            try await mneme.start(roles.witness)
        } catch {
            shims.healDisks([roles.witness])
            await proxy.set(links, .open)
            throw error
        }
        let isDamaged = harm.contains { $0.0 == "damage" }
        // It may be right or refuse to start; without damage it has to start.
        if isDamaged { mneme.nodes[roles.witness].expectItsEnd() }
        let detail: JSONValue = ["disk": .string(ailment.rawValue), "led": .bool(roles.witness == leader)]
        return Strike(nodes: [roles.witness], detail: detail) { () async throws(HarnessError) in
            await proxy.set(links, .open)
            var evidence = harm
            if isDamaged {
                let hasRefused = try await mneme.repair(roles.witness)
                evidence.append(("refused_to_start", .bool(hasRefused)))
            }
            try await mneme.settled(Array(mneme.nodes.indices), within: .seconds(60))
            return evidence.isEmpty ? nil : .object(JSONObject(evidence))
        }
    }

    /// Steps 1 to 3.
    /// - Returns: what shows that it happened.
    private static func harm(
        _ roles: CopyRoles, _ ailment: Ailment, _ mneme: MnemeDatabase, _ proxy: FaultProxy, _ shims: Shims,
        _ dice: inout Dice
    ) async throws(HarnessError) -> [(String, JSONValue)] {
        let count = mneme.nodes.count
        await proxy.set(Link.around(roles.laggards, of: count), LinkRule(cut: .drop))
        await pause(.milliseconds(300))
        let before = try shims.diskCounters(roles.witness)
        if let faults = faults(of: ailment, &dice) {
            // It may end itself when its disk fails.
            mneme.nodes[roles.witness].expectItsEnd()
            try shims.setDisk(roles.witness, faults)
        }
        if ailment == .newFile {
            await growLog(of: roles.witness, mneme)
        } else {
            await pause(.milliseconds(1_200))
        }
        mneme.nodes[roles.witness].killAtOnce()
        let severed = Link.around(roles.others, of: count)
        let rules = Link.all(of: count).map { ($0, severed.contains($0) ? LinkRule(cut: .drop) : .open) }
        await proxy.set(Dictionary(uniqueKeysWithValues: rules))
        let after = try shims.diskCounters(roles.witness)
        let loss = try await UnsyncedLoss.take(from: [roles.witness], mneme, shims, isTotal: true, &dice)
        var harm: [(String, JSONValue)] = []
        if let evidence = loss.evidence { harm.append(("lost", evidence)) }
        let injected =
            after.stalls + after.sync_errors_injected + after.space_errors_injected
            - (before.stalls + before.sync_errors_injected + before.space_errors_injected)
        if injected > 0 { harm.append(("disk_faults", .integer(Int64(injected)))) }
        // Only now: what the database had not synced is gone, so the log is the only one that knows.
        if ailment == .damage, let damage = try LogDamage.strike(mneme.dataDirectory(of: roles.witness), &dice) {
            harm.append(("damage", damage))
        }
        return harm
    }

    private static func faults(of ailment: Ailment, _ dice: inout Dice) -> disk_shim_faults? {
        var faults = disk_shim_faults()
        switch ailment {
        case .well, .damage, .newFile: return nil
        case .stall: faults.sync_stall_milliseconds = UInt64.random(in: 80...180, using: &dice)
        case .syncError:
            faults.sync_errors_next = UInt64.random(in: 1...3, using: &dice)
            faults.seed = dice.next()
        case .full:
            faults.space_is_limited = 1
            // The log writes into space that it has already: only there does it learn that the disk is full.
            faults.space_is_copied = 1
            // At once, so that it is mostly the log that finds no room, and not the database a moment later; or anywhere,
            // also in the middle of a record.
            faults.space_bytes = dice.chance(2, of: 3) ? 0 : UInt64.random(in: 0...50_000, using: &dice)
        }
        return faults
    }

    /// Until the node writes to another log file, and clients' writes are in it.
    private static func growLog(of place: Int, _ mneme: MnemeDatabase) async {
        let directory = mneme.dataDirectory(of: place) + "/log"
        let newest = { @Sendable () -> String? in
            RunDirectory.files(below: directory).last { $0.hasSuffix(".log") }
        }
        let old = newest()
        _ = await Ballast.write(mneme, bytes: Ballast.bytesMax, within: .seconds(8)) { newest() != old }
        await pause(.milliseconds(150))
    }
}
