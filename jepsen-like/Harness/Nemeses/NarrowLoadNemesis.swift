import Client
import JSON
import Randomness

/// Limits all links to 5 Mbit/s, and sends more large writes at once than they carry within a write's timeout.
///
/// The excess must wait outside the log: every large write succeeds, small writes go on, and the nodes stay ready.
struct NarrowLoadNemesis: Nemesis {
    let name = "narrow-load"
    let summary = "12 MiB of large writes arrive at once, while all links carry 5 Mbit/s"
    let holdMilliseconds = 0...0
    private static let bytesPerSecond = 625_000
    private static let totalBytes = 12 << 20
    /// Each node may have one write in the log, whatever its size, so more nodes get smaller writes.
    private static let writesPerNode = 4

    func skipReason(in bed: TestBed) async -> String? { needsProxy(bed) ?? needsNodes(3, bed) }

    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let proxy = bed.database.proxy else { return nil }
        try await bed.database.waitUntilAllSettled(within: .seconds(60))
        let nodes = Targets.running(bed)
        let targets = bed.targets(nodes)
        let value = FillerWrites.text(Self.totalBytes / (Self.writesPerNode * nodes.count), &rng)
        let step: JSONValue = ["op": "put", "space": ["ballast"], "key": "large", "value": .string(value)]
        let large = ClientRequest.post("/api/v2/write", ["steps": [step]])
        // The nodes must not rely on a speed that they measured before the links narrowed.
        for target in targets where await NodeConnection(target.endpoint).json(large) == nil { return nil }
        let links = Link.all(of: bed.database.nodes.count)
        var rule = LinkRule()
        rule.bytesPerSecond = Self.bytesPerSecond
        await proxy.set(links, rule)
        return InjectedFault(nodes: nodes, detail: bed.serving()) {
            let evidence = await Self.run(large, on: targets)
            await proxy.set(links, .open)
            return evidence
        }
    }

    private static func run(_ large: ClientRequest, on targets: [SmallRequests.Target]) async -> JSONValue {
        let small = ClientRequest.with("PUT", "/cluster/v1/registers/ballast-small", true)
        let watchers = [
            SmallRequests("small writes", small, on: targets, failedPercentMax: 5),
            SmallRequests.readinessProbes(on: targets),
        ]
        let began = ContinuousClock.now
        let writes = repeatElement(targets.map(\.endpoint), count: writesPerNode).joined().map { endpoint in
            Task { await NodeConnection(endpoint).json(large, within: .seconds(70)) }
        }
        var failed = 0
        for write in writes where await write.value == nil { failed += 1 }
        var evidence = JSONObject([("writes_ms", .integer((ContinuousClock.now - began).milliseconds))])
        var failures = failed > 0 ? ["\(failed) of \(writes.count) large writes failed"] : []
        for watcher in watchers { await watcher.finish(evidence: &evidence, failures: &failures) }
        evidence["failures"] = .array(failures.map(JSONValue.string))
        return .object(evidence)
    }
}
