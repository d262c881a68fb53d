import Federation
import HistoryCheckers
import JSON
import LegacyPeer
import MnemeHTTPClient
import MnemeStore
import RaftCore

/// Simulates a federation of two Mneme stores and two v0.6.3 nodes on virtual time.
///
/// It runs the title workload with delays, outages, lost responses and rejected pushes. The Mneme stores use the real
/// sender, catch-up, routes and apply. Everything runs in one task: while a request is in flight, other events run
/// inside its transport. A seed therefore always produces the same schedule.
public actor MeshRun {
    private struct Link: Hashable {
        var from: Int
        var to: Int
    }
    private enum Fault: CaseIterable { case cut, losesResponses, rejectsPushes }
    /// An in-flight push from a v0.6.3 node.
    private struct Push {
        var link: Link
        var body: JSONValue
        /// The index of the pushed write in `writes`.
        var write: Int
        /// The time at which v0.6.3 gives up, after two attempts.
        var deadline: Int64
    }

    private static let names = MeshChecker.mnemeStores + MeshChecker.legacyStores
    private static let links = names.indices.flatMap { from in
        names.indices.filter { $0 != from }.map { Link(from: from, to: $0) }
    }
    private static let scenarioCount = 3
    private static let nestingMax = 3
    private static let settleRoundsMax = 20

    private let clock = MeshClock()
    private let stores: [SimulatedStore]
    private let trace: (@Sendable (String) -> Void)?
    private let hasFaults: Bool
    private var random: SplitMix64
    private var scenarios: [TitleScenario] = []
    private var writes: [TitleWrite] = []
    private var faults: [Link: Fault] = [:]
    private var pushes: [Push] = []
    private var senders: [Link: SimulatedSender] = [:]
    /// The time up to which a v0.6.3 node has fetched the rows of a peer.
    private var watermarks: [Link: String] = [:]
    /// Links whose sender or catch-up is waiting for a response.
    private var sending: Set<Link> = []
    private var fetching: Set<Link> = []
    private var nesting = 0
    private var isSettling = false

    /// Creates the mesh for one seed. `bug` is injected into the Mneme stores.
    public init(seed: UInt64, bug: MeshBug? = nil, trace: (@Sendable (String) -> Void)? = nil) throws {
        var random = SplitMix64(seed: seed)
        let clock = clock
        stores = try Self.names.map { name in
            guard MeshChecker.mnemeStores.contains(name) else {
                return .legacy(LegacyNode(hostName: name, clockNanoseconds: clock.now))
            }
            return try .mneme(name: name, bug: bug, seed: random.next(), clock: clock)
        }
        for number in 0..<Self.scenarioCount {
            let usable = Bool.random(using: &random) ? MeshChecker.mnemeStores : Self.names
            scenarios.append(
                TitleScenario(namespace: "t\(number)", stores: usable.shuffled(using: &random), length: 10))
        }
        hasFaults = random.next(below: 4) > 0
        self.random = random
        self.trace = trace
    }

    /// Runs the workload, lets the stores converge without faults, and checks their final rows.
    public func perform() async throws -> CheckResult {
        for link in Self.links {
            senders[link] = try await SimulatedSender(
                stores[link.from], name: Self.names[link.from], peer: Self.names[link.to], clock: clock
            ) { [weak self] in await self?.deliver($0, on: link) }
        }
        while !scenarios.isEmpty { await step() }
        faults = [:]
        isSettling = true
        var previousRows = await allRows()
        var quietRounds = 0
        for _ in 0..<Self.settleRoundsMax where quietRounds < 2 {
            clock.advance(milliseconds: 3_000)
            while !pushes.isEmpty { await deliverLegacyPush() }
            for link in Self.links { await send(on: link, retriesDeadLetters: true) }
            for link in Self.links { await fetch(on: link) }
            let now = await allRows()
            quietRounds = now == previousRows ? quietRounds + 1 : 0
            previousRows = now
        }
        var result = TitleChecker.check(writes, finalState: previousRows.mapValues { $0.map(TitleRow.init) })
        if quietRounds < 2 { result.addViolation("the stores still change after \(Self.settleRoundsMax) rounds") }
        return result
    }

    private func allRows() async -> [String: [JSONValue]] {
        var rows: [String: [JSONValue]] = [:]
        for (name, store) in zip(Self.names, stores) { rows[name] = await store.rows() }
        return rows
    }

    private func step() async {
        clock.advance(milliseconds: random.next(below: 20))
        let link = Self.links[random.next(below: Self.links.count)]
        switch random.next(below: 100) {
        case 0..<12: await write()
        case 12..<40: await deliverLegacyPush()
        case 40..<90: await send(on: link, retriesDeadLetters: random.next(below: 10) == 0)
        case 90..<96: await fetch(on: link)
        default:
            guard hasFaults else { return }
            faults[link] = random.next(below: 3) == 0 ? Fault.allCases.randomElement(using: &random) : nil
            trace?("\(name(link)) is \(faults[link].map { "\($0)" } ?? "open")")
        }
    }

    /// Lets other events overtake a request or its response.
    private func delay() async {
        guard !isSettling, nesting < Self.nestingMax else { return }
        nesting += 1
        for _ in 0..<random.next(below: 4) { await step() }
        nesting -= 1
    }

    // MARK: Clients

    private func write() async {
        guard !scenarios.isEmpty else { return }
        let index = random.next(below: scenarios.count)
        guard var write = scenarios[index].next(using: &random) else {
            scenarios.remove(at: index)
            return
        }
        // A v0.6.3 node responds once all peers have received the previous write, or at its deadline.
        let isWaitedOut = random.next(below: 8) > 0
        while isWaitedOut,
            let push = pushes.firstIndex(where: { writes[$0.write].row.namespace == write.row.namespace })
        {
            await deliverLegacyPush(at: push)
        }
        for push in pushes where writes[push.write].row.namespace == write.row.namespace {
            writes[push.write].outcome = .committed
        }
        let from = Self.names.firstIndex(of: write.store) ?? 0
        let store = stores[from]
        await write.perform { method, target, body in
            let response = await store.json(method, target, body)
            return (response.status < 300 ? .replicated : .refused, response.json)
        }
        trace?("CLIENT \(write.store) \(write.kind) \(write.row) \(write.outcome)")
        scenarios[index].record(write)
        writes.append(write)
        guard let body = store.takePushes().first else { return }
        let deadline = clock.now() + 2_000_000_000
        pushes += Self.links.filter { $0.from == from }.map {
            Push(link: $0, body: body, write: writes.count - 1, deadline: deadline)
        }
    }

    // MARK: Pushes and fetches by v0.6.3

    private func deliverLegacyPush(at index: Int? = nil) async {
        guard !pushes.isEmpty else { return }
        let push = pushes.remove(at: index ?? random.next(below: pushes.count))
        let fault = faults[push.link]
        if fault != nil || clock.now() > push.deadline { writes[push.write].outcome = .committed }
        guard fault == nil || fault == .losesResponses else { return }
        trace?("\(name(push.link)) \(Self.summary(push.body))")
        _ = await stores[push.link.to].json("POST", "/api/v1/sync/push", push.body)
    }

    private func fetchAsLegacy(on link: Link) async {
        guard faults[link] != .cut else { return }
        let rows = await stores[link.to].rows(since: watermarks[link] ?? "")
        await delay()
        guard let last = rows.last?["updated_at"]?.stringValue else { return }
        watermarks[link] = last
        // Fetched rows are merged like pushed ones.
        let body: JSONValue = ["sender_agent_id": "catch-up", "memories": .array(rows)]
        trace?("\(name(link)) FETCHED \(Self.summary(body))")
        _ = await stores[link.from].json("POST", "/api/v1/sync/push", body)
    }

    // MARK: Pushes and fetches by Mneme

    private func fetch(on link: Link) async {
        guard fetching.insert(link).inserted else { return }
        defer { fetching.remove(link) }
        guard let sender = senders[link] else { return await fetchAsLegacy(on: link) }
        await sender.pull()
    }

    private func send(on link: Link, retriesDeadLetters: Bool) async {
        guard var sender = senders[link], sending.insert(link).inserted else { return }
        defer { sending.remove(link) }
        defer { senders[link] = sender }
        let limit = isSettling ? 500 : [2, 500][random.next(below: 2)]
        do { try await sender.push(limit: limit, retriesDeadLetters: retriesDeadLetters) } catch {
            trace?("\(name(link)) failed: \(error)")
        }
    }

    /// Delivers a request over a link. Returns nil if the request or its response is lost.
    private func deliver(_ request: PeerRequest, on link: Link) async -> HTTPResponse? {
        await delay()
        let fault = faults[link]
        guard fault != .cut else { return nil }
        var response = (status: 413, body: [UInt8]())
        if fault != .rejectsPushes || request.method != "POST" {
            response = await stores[link.to].respond(request.method, request.target, body: request.body)
        }
        // A body that is not JSON is left out of the trace.
        if let trace, let body = try? JSONValue.parse(request.method == "POST" ? request.body : response.body) {
            trace("\(name(link)) \(request.method) \(response.status) \(Self.summary(body))")
        }
        await delay()
        return fault == .losesResponses ? nil : stores[link.to].httpResponse(response)
    }

    private func name(_ link: Link) -> String { "\(Self.names[link.from]) -> \(Self.names[link.to])" }

    static func summary(_ body: JSONValue) -> String {
        var parts = (body["memories"]?.arrayValue ?? []).map { row in
            "[\(TitleRow(row)) @\(row["updated_at"]?.stringValue?.dropFirst(17).dropLast(6) ?? "")]"
        }
        for list in ["deletions", "archives", "restores"] {
            parts += (body[list]?.arrayValue ?? []).map { "[\(list) \($0.stringValue?.prefix(8) ?? "")]" }
        }
        return (body["dry_run"] == true ? "dry run " : "") + parts.joined(separator: " ")
    }
}
