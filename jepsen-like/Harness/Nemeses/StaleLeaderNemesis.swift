// A leader that believes in its office while the others have replaced it.
//
// A leader steps down when no majority answered for an election timeout. Here the answers of a majority come later and
// later, and when the links are cut those of the last seconds are still on their way:
//  1. The leader hears its followers more and more late, without a gap.
//  2. Nothing of it reaches them any more. They elect another, which takes writes.
//  3. For more than a second the old one still hears old answers. Whatever it says in that time has to be worth
//     nothing.
//
// No delayed message may outlive the fault.

import JSON

/// Who is where when a leader is replaced behind its back.
struct StaleSides: Hashable, Sendable {
    var leader: Int
    /// They hear nobody but the leader, and are too few to keep it in office.
    var companions: [Int]
    /// A majority.
    var others: [Int]

    /// - Returns: nil where the leader belongs to every majority.
    init?(count: Int, leader: Int, _ dice: inout Dice) {
        let majority = count / 2 + 1
        let rest = (0..<count).filter { $0 != leader }.shuffled(using: &dice)
        guard rest.count >= majority else { return nil }
        self.leader = leader
        others = rest.prefix(majority).sorted()
        companions = rest.dropFirst(majority).sorted()
    }

    /// What the leader hears of the others.
    var answers: Set<Link> { Set(others.map { Link($0, leader) }) }
    /// What is cut. Companions must not hear of the new term either: they would tell the leader.
    var severed: Set<Link> { Set(others.map { Link(leader, $0) }).union(Link.between(companions, others)) }
}

public struct StaleLeaderNemesis: Nemesis {
    public let name = "stale-leader"
    public let summary = "a leader goes on hearing old answers while the others elect another"
    /// The first message of the new leader arrives at the old one after about three seconds.
    public let holdMilliseconds = 3_400...3_600
    private static let latestMilliseconds = 2_500
    private static let stepMilliseconds = 100
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let count = bed.database.nodes.count
        guard let proxy = bed.database.proxy, Targets.running(bed).count == count,
            let leader = await bed.database.leader(), let sides = StaleSides(count: count, leader: leader, &dice)
        else { return nil }
        let before = await proxy.disturbed(on: sides.answers.union(sides.severed))
        // In one step there would be no answer for longer than an election timeout.
        for late in stride(from: Self.stepMilliseconds, through: Self.latestMilliseconds, by: Self.stepMilliseconds) {
            await proxy.set(sides.answers, .late(late...late))
            await pause(.milliseconds(Self.stepMilliseconds))
        }
        guard await bed.database.leader() == leader else {
            await proxy.renew(sides.answers)
            return nil
        }
        await proxy.set(sides.severed, LinkRule(cut: .drop))
        let watch = Task { await Self.seesTwoLeaders(bed.database) }
        let detail: JSONValue = ["late_ms": .integer(Int64(Self.latestMilliseconds))]
        return Strike(nodes: [leader] + sides.companions, detail: detail) { () async throws(HarnessError) in
            watch.cancel()
            let hadTwo = await watch.value
            let disturbed = await proxy.disturbed(on: sides.answers.union(sides.severed)) - before
            await proxy.set(sides.severed, .open)
            await proxy.renew(sides.answers)
            guard disturbed > 0 else { return nil }
            return ["messages_disturbed": .integer(Int64(disturbed)), "two_leaders_at_once": .bool(hadTwo)]
        }
    }

    /// Until it has seen two, each in a term of its own, or is cancelled.
    private static func seesTwoLeaders(_ database: any Database) async -> Bool {
        repeat {
            let leading = await database.standings().compactMap(\.self).filter(\.isLeader)
            if Set(leading.map(\.term)).count > 1 { return true }
        } while await pause(.milliseconds(100))
        return false
    }
}
