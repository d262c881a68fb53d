import JSON

/// A leader dies while everybody hears everything late, so that its successor does not know yet what was decided last.
///
///  1. A follower learns that a write is committed a message after the client did; here that takes a quarter of a
///     second.
///  2. The leader dies. The next one has the write in its log, and does not know that it counts.
///  3. Until something of its own term is committed it must not answer a read, and that takes it two messages again.
///
/// The evidence is a new process, and the messages that the proxy delayed.
public struct LameHandoverNemesis: Nemesis {
    public let name = "lame-handover"
    public let summary = "every link is slow, and the leader is killed"
    public let holdMilliseconds = 2_400...2_600
    private static let halfway = 75...125
    private static let late = 150...250
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        let count = bed.database.nodes.count
        guard let proxy = bed.database.proxy, Targets.running(bed).count == count,
            let leader = await bed.database.leader()
        else { return nil }
        let links = Link.all(of: count)
        let before = await proxy.disturbed(on: links)
        // In two steps: a whole round of answers must not be missing for an election timeout.
        await proxy.set(links, .late(Self.halfway))
        await pause(.milliseconds(300))
        await proxy.set(links, .late(Self.late))
        await pause(.milliseconds(1_200))
        guard await bed.database.leader() == leader, let killed = bed.database.nodes[leader].processID else {
            await proxy.set(links, .open)
            return nil
        }
        do throws(HarnessError) { try await bed.database.nodes[leader].kill() } catch {
            await proxy.set(links, .open)
            throw error
        }
        return Strike(nodes: [leader]) { () async throws(HarnessError) in
            let disturbed = await proxy.disturbed(on: links) - before
            await proxy.set(links, .open)
            try await bed.database.start(leader)
            guard disturbed > 0, bed.database.nodes[leader].processID != killed else { return nil }
            return ["killed": .integer(Int64(killed)), "messages_delayed": .integer(Int64(disturbed))]
        }
    }
}
