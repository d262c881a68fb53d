import Client
import JSON
import Randomness

/// Makes a follower need a snapshot, and limits its links to 3 Mbit/s. The transfer must not send much more than the
/// snapshot, nor take much longer than the link needs for it.
struct NarrowLinkNemesis: Nemesis {
    let name = "narrow-link"
    let summary = "a follower gets a snapshot over a link of 3 Mbit/s"
    let holdMilliseconds = 0...0
    private static let bytesPerSecond = 375_000
    private static let overheadMax = 1.2
    /// This many full registers make the transfer take about ten seconds.
    private static let registerCount = 50

    func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let proxy = mneme.proxy, let leader = await mneme.leader() else { return nil }
        let follower = rng.pick(Targets.running(bed).filter { $0 != leader })
        let links = Link.around([follower], of: mneme.nodes.count)
        await proxy.set(links, LinkRule(cut: .drop))
        let value = JSONValue.string(String(repeating: "x", count: FillerWrites.bytesMax))
        for number in 0..<Self.registerCount {
            _ = await mneme.json(.with("PUT", "/cluster/v1/registers/bulk-\(number)", value), leader)
        }
        guard let first = await mneme.truncateLogBeyond(follower, within: .seconds(75)) else {
            await proxy.set(links, .open)
            return nil
        }
        var rule = LinkRule()
        rule.bytesPerSecond = Self.bytesPerSecond
        let before = await proxy.counters()[Link(leader, follower)]?.forwardedBytes ?? 0
        await proxy.set(links, rule)
        return InjectedFault(nodes: [follower], detail: bed.serving(except: [follower])) {
            let evidence = await Self.watch(Link(leader, follower), after: before, beyond: first, mneme, proxy)
            await proxy.set(links, .open)
            return evidence
        }
    }

    /// Waits until the follower has passed the index `first`, and returns the figures of the transfer.
    private static func watch(
        _ link: Link, after before: Int, beyond first: UInt64, _ mneme: MnemeDatabase, _ proxy: FaultProxy
    ) async -> JSONValue? {
        let began = ContinuousClock.now
        var size = 0
        var sent = 0
        var isInstalled = false
        while !isInstalled, .now - began < .seconds(10 + 2 * size / bytesPerSecond), await pause(.milliseconds(50)) {
            // Entries follow the snapshot, so only the bytes that were counted before its installation belong to it.
            let total = await proxy.counters()[link]?.forwardedBytes ?? 0
            isInstalled = await (mneme.status(of: link.to)?.applied ?? 0) + 1 >= first
            if !isInstalled { sent = total - before }
            let status = await mneme.json(ClientRequest(method: "GET", target: "/cluster/v1/status"), link.from)
            size = max(size, status?["storage"]?["parts"]?["snapshots"]?["bytes"]?.integerValue ?? 0)
        }
        guard size > 0 else { return nil }
        let seconds = Int((ContinuousClock.now - began) / .seconds(1))
        var failures: [JSONValue] = []
        if !isInstalled { failures.append(.string("a snapshot of \(size) bytes had not arrived after \(seconds) s")) }
        if Double(sent) > overheadMax * Double(size) {
            failures.append(.string("\(sent) bytes were sent for a snapshot of \(size)"))
        }
        return [
            "snapshot_bytes": .count(size), "sent_bytes": .count(sent), "seconds": .count(seconds),
            "failures": .array(failures),
        ]
    }
}
