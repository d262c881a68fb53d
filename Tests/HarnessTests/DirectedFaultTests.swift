import Foundation
import Randomness
import Testing

@testable import Harness

/// Tests how directed faults are planned, without a cluster: the role of each node, and the byte to corrupt.
@Suite struct DirectedFaultTests {
    @Test(arguments: [3, 4, 5, 7])
    func `the nodes that replace a stale leader are a majority and receive nothing from its side`(count: Int) throws {
        for seed in 1...20 as ClosedRange<UInt64> {
            var random = SplitMix64(seed: seed, stream: "")
            let sides = try #require(StaleSides(count: count, leader: 1, &random))
            #expect(sides.others.count == count / 2 + 1)
            #expect(Set(sides.others + sides.companions + [1]) == Set(0..<count))
            for other in sides.others {
                // Only the link that carries this node's earlier responses to the leader stays open.
                #expect(sides.responseLinks.contains(Link(other, 1)) && !sides.severed.contains(Link(other, 1)))
                #expect(sides.severed.contains(Link(1, other)))
                for companion in sides.companions {
                    #expect(sides.severed.isSuperset(of: [Link(companion, other), Link(other, companion)]))
                }
            }
            #expect(sides.companions.allSatisfy { !sides.severed.contains(Link(1, $0)) })
        }
    }

    @Test func `two nodes have no majority without the leader`() {
        var random = SplitMix64(seed: 1, stream: "")
        #expect(StaleSides(count: 2, leader: 0, &random) == nil)
    }

    @Test(arguments: [3, 5, 7])
    func `only the witness belongs to both majorities`(count: Int) throws {
        for seed in 1...40 as ClosedRange<UInt64> {
            var random = SplitMix64(seed: seed, stream: "")
            let roles = try #require(CopyRoles(count: count, leader: 2, witnessLeads: seed > 20, &random))
            #expect(roles.laggards.count == count / 2 && roles.others.count == count / 2)
            #expect(Set(roles.laggards + roles.others + [roles.witness]) == Set(0..<count))
            #expect(!roles.laggards.contains(2), "a leader that is cut off acknowledges nothing")
            #expect((roles.witness == 2) == (seed > 20))
        }
    }

    @Test func `the last-copy fault has no roles for an even number of nodes`() {
        var random = SplitMix64(seed: 1, stream: "")
        #expect(CopyRoles(count: 4, leader: 0, witnessLeads: false, &random) == nil)
    }

    @Test func `a term counts as rising only if it increases more than once`() {
        #expect(!IsolatedTermCheck.keepsRising([]))
        #expect(!IsolatedTermCheck.keepsRising([4, 4, 4]))
        #expect(!IsolatedTermCheck.keepsRising([4, 9, 9, 9]))
        #expect(IsolatedTermCheck.keepsRising([4, 5, 5, 7]))
    }

    // MARK: log corruption

    /// Builds a log segment with one record for each given type and body length. It follows
    /// docs/internals/disk-format.md, but
    /// has no checksums.
    private static func segment(_ bodies: [(type: UInt8, bytes: Int)]) -> Data {
        var bytes = [UInt8](repeating: 0, count: 4_096)
        for body in bodies {
            let offset = bytes.count
            var header = [UInt8](repeating: 0, count: 48)
            header[0] = UInt8(body.bytes)
            header[4] = body.type
            header[40] = UInt8(offset / 8 % 256)
            header[41] = UInt8(offset / 8 / 256)
            bytes += header + [UInt8](repeating: 0xAB, count: body.bytes)
            bytes += [UInt8](repeating: 0, count: 7 - body.bytes % 8) + [0xA5]
        }
        return Data(bytes + [UInt8](repeating: 0, count: 4_096))
    }

    @Test func `log records are parsed in sequence up to the zero padding`() {
        let records = LogDamage.records(in: Self.segment([(2, 32), (1, 70), (1, 64)]))
        #expect(records.map(\.offset) == [4_096, 4_184, 4_304])
        #expect(records.map(\.body.count) == [32, 70, 64])
        #expect(records.map(\.isEntries) == [false, true, true])
    }

    @Test func `the corrupted bit is in the payload of an entry with several records after it`() throws {
        let bodies = (0..<60).map { (type: UInt8($0 % 3 == 0 ? 2 : 1), bytes: $0 % 3 == 0 ? 32 : 90) }
        let segment = Self.segment(bodies)
        let entries = LogDamage.records(in: segment).filter(\.isEntries)
        for seed in 1...50 as ClosedRange<UInt64> {
            var random = SplitMix64(seed: seed, stream: "")
            let offset = try #require(LogDamage.damageOffset(in: segment, &random))
            let hit = try #require(entries.firstIndex { $0.body.contains(offset) })
            #expect(entries.count - hit > 4, "what follows proves that it was durable")
            #expect(entries.count - hit <= 24, "older records are known to others")
            #expect(offset - entries[hit].body.lowerBound >= 37, "before that are the fields of the entry")
        }
    }

    @Test func `a log with too few records is not corrupted`() {
        var random = SplitMix64(seed: 1, stream: "")
        #expect(LogDamage.damageOffset(in: Self.segment([(1, 90), (1, 90), (1, 90)]), &random) == nil)
    }

    // MARK: names

    @Test func `nemesis names are unique, and every fault mix uses only known names`() throws {
        let names = Nemeses.all.map(\.name)
        #expect(Set(names).count == names.count)
        for mix in FaultMix.all {
            for fault in mix.faults { #expect(try Nemeses.named(fault).name == fault) }
        }
    }
}
