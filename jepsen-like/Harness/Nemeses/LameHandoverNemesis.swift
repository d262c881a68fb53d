import JSON
import Randomness

/// Kills the leader while all links are slow, so that its successor does not yet know the latest commit index.
///
///  1. A follower learns that a write is committed one message after the client does. Here that takes a quarter of a
///     second.
///  2. The leader is killed. The next leader has the write in its log but does not know that it is committed.
///  3. The new leader must not serve reads until it commits an entry of its own term, which takes two more messages.
///
/// The evidence is a successor, a new process id and the number of messages that the proxy delayed.
public struct LameHandoverNemesis: Nemesis {
    public let name = "lame-handover"
    public let summary = "every link is slow, and the leader is killed"
    public let holdMilliseconds = 2_400...2_600
    private static let halfway = 75...125
    private static let late = 150...250
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let count = bed.database.nodes.count
        guard let proxy = bed.database.proxy, Targets.running(bed).count == count,
            let leader = await bed.database.leader()
        else { return nil }
        let links = Link.all(of: count)
        let before = await proxy.disturbed(on: links)
        // Raise the delay in two steps, so that the leader never goes a whole election timeout without responses.
        await proxy.set(links, .delayed(Self.halfway))
        await pause(.milliseconds(300))
        await proxy.set(links, .delayed(Self.late))
        await pause(.milliseconds(1_200))
        guard await bed.database.leader() == leader, let killed = bed.database.nodes[leader].processID else {
            await proxy.set(links, .open)
            return nil
        }
        do throws(HarnessError) { try await bed.database.nodes[leader].kill() } catch {
            await proxy.set(links, .open)
            throw error
        }
        return InjectedFault(nodes: [leader]) { () async throws(HarnessError) in
            let successor = await bed.database.awaitLeader(among: Array(0..<count), within: .seconds(10))
            let disturbed = await proxy.disturbed(on: links) - before
            await proxy.set(links, .open)
            try await bed.database.start(leader)
            guard disturbed > 0, successor != nil, bed.database.nodes[leader].processID != killed else { return nil }
            return ["killed": .integer(Int64(killed)), "messages_delayed": .integer(Int64(disturbed))]
        }
    }
}
