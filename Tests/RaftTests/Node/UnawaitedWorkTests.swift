import Testing

@testable import Raft
@testable import Simulator

/// Work for which no client waits is held until the next tick, and no other work is.
@Suite struct UnawaitedWorkTests {
    private let fixture = NodeFixture(initialConfiguration: Configuration(voters: [1, 2, 3].map { NodeID($0) }))
    private let leader: UInt64
    private var follower: UInt64 { leader == 1 ? 2 : 1 }
    /// Enough for two round trips, and a fifth of a tick.
    private static let promptMilliseconds: UInt64 = 2

    init() throws {
        fixture.nodeOptions.holdsUnawaitedWork = true
        for id in UInt64(1)...3 { try fixture.start(id) }
        leader = try fixture.runUntilSettled()
        fixture.run(500)
    }

    private func write(on id: UInt64) throws {
        let results = ResultRecorder<ProposalResult>()
        try fixture.node(id).propose([1, 2, 3], timeoutNanoseconds: 1_000_000_000, results.callback("write"))
        #expect(fixture.run(Self.promptMilliseconds) { !results.all.isEmpty })
    }

    private func appliedCount(on id: UInt64) throws -> Int? { try fixture.host(id).machine?.commands.count }

    @Test func `a stream of writes costs about two messages for each follower, and reaches all within two ticks`()
        throws
    {
        let before = fixture.sentCount
        for _ in 0..<100 { try write(on: leader) }
        #expect(fixture.sentCount - before < 450)
        #expect(try #require(try appliedCount(on: follower)) < 100)
        fixture.run(21)
        #expect(try appliedCount(on: follower) == 100)
    }

    @Test func `a leader with uncommitted entries gathers proposals, but not beyond the next tick`() throws {
        var appendCount = 0
        var sent = Set<LogIndex>()
        let receiver = NodeID(follower)
        fixture.onSend = { message in
            guard message.to == receiver, case .append(let request) = message.body else { return }
            appendCount += 1
            sent.formUnion(request.entries.map(\.index))
        }
        for id in UInt64(1)...3 where id != leader { try fixture.node(id).stop {} }
        for _ in 0..<8 {
            try fixture.node(leader).propose([1, 2, 3], timeoutNanoseconds: 1_000_000_000) { _ in }
            fixture.run(1)
        }
        fixture.run(10)
        #expect(sent.count == 8)
        #expect(appendCount <= 4)
    }

    @Test func `an occasional write is applied everywhere at once`() throws {
        for count in 1...5 {
            try write(on: leader)
            fixture.run(1)
            #expect(try appliedCount(on: follower) == count)
            fixture.run(33)
        }
    }

    @Test(arguments: 2...6)
    func `a former leader sends no held message after one of a later term`(writes: Int) throws {
        var terms: [Term] = []
        let (from, to) = (NodeID(leader), NodeID(follower))
        fixture.onSend = { if $0.from == from, $0.to == to { terms.append($0.term) } }
        for _ in 0..<writes { try write(on: leader) }
        try fixture.node(leader).transferLeadership(to: to)
        fixture.run(30)
        #expect(fixture.leader == follower)
        #expect(terms == terms.sorted())
    }

    @Test func `reads and writes through a follower do not wait for a tick`() throws {
        for round in 1...5 {
            for _ in 0..<5 { try write(on: leader) }
            let reads = ResultRecorder<ReadResult>()
            try fixture.node(follower).readBarrier(timeoutNanoseconds: 1_000_000_000, reads.callback("read"))
            #expect(fixture.run(Self.promptMilliseconds) { !reads.all.isEmpty })
            #expect(try appliedCount(on: follower) == 10 * round - 5)
            for _ in 0..<5 { try write(on: follower) }
            fixture.run(200)
        }
    }
}
