import Federation
import HistoryCheckers
import JSON
import LegacyPeer
import MnemeHTTPClient

/// Two v0.6.3 nodes and a third store, which take one step after the other. Each push arrives at once or never.
actor ScriptedMesh {
    /// A write that its store has acknowledged.
    struct Acknowledged: Sendable {
        var write: MeshStep.Write
        /// The row that the client chose, with the text that it wrote, if any.
        var row: TitleRow
        var targetID: String
        /// Whether all stores had the same rows of its topics beforehand.
        var wasAgreed: Bool
        /// Whether all stores had also pulled these rows from each other, and none was left to relay.
        var wasSettled: Bool
        /// Whether it was pushed to all stores at once.
        var reachedAll: Bool
        /// The stores that did not have the text afterwards.
        var lacking: [Int]
    }

    private static let names = ["a", "b", "c"]

    let stores: [SimulatedStore]
    private(set) var writes: [Acknowledged] = []
    /// The texts that the third store has received from clients and peers.
    private(set) var received: Set<String> = []
    private let clock = MeshClock()
    private let trace: (@Sendable (String) -> Void)?
    private var fault: MeshStep.Fault?
    /// Mneme's senders, by peer.
    private var senders: [Int: SimulatedSender] = [:]
    /// The time up to which a v0.6.3 node has pulled from a peer, by both their numbers.
    private var watermarks: [[Int]: String] = [:]
    private var settledTopics: Set<Int> = []

    /// - Parameter hasMneme: Whether the third store is Mneme's, and not a v0.6.3 node.
    init(hasMneme: Bool, bug: MeshBug?, trace: (@Sendable (String) -> Void)?) async throws {
        stores = try Self.names.enumerated().map { [clock] number, name in
            guard hasMneme, number == MeshStep.third else {
                return .legacy(LegacyNode(hostName: name, clockNanoseconds: clock.now))
            }
            return try .mneme(name: name, bug: bug, seed: 1, clock: clock)
        }
        self.trace = trace
        try await startSenders()
    }

    /// - Parameter number: Makes the step's text or title unique.
    func take(_ step: MeshStep, number: Int) async throws {
        clock.advance(milliseconds: 10)
        switch step {
        case .write(let write): if fault != .stopped(write.store) { await perform(write, number: number) }
        case .wait: await wait()
        case .fault(let next):
            trace?("FAULT \(next.map { "\($0)" } ?? "ends")")
            if exchange(&fault, with: next) == .stopped(MeshStep.third) { try await startSenders() }
            await pushAsMneme()
        }
    }

    func rows(of topic: Int, at store: Int) async -> [TitleRow] {
        await stores[store].rows().map(TitleRow.init).filter { $0.title.hasPrefix("t\(topic)") }
    }

    func storesLacking(_ text: String, of topic: Int) async -> [Int] {
        var found: [Int] = []
        for store in MeshStep.stores where await !rows(of: topic, at: store).contains(where: { $0.text == text }) {
            found.append(store)
        }
        return found
    }

    /// The ids and namespaces of the changes that Mneme reports as rejected by a store.
    func rejectedIDs(at store: Int) async throws -> [String] { try await senders[store]?.rejectedIDs() ?? [] }

    private func agreedTopics() async -> Set<Int> {
        var held: [Set<TitleRow>] = []
        for store in stores { held.append(Set(await store.rows().map(TitleRow.init))) }
        let differing = held.flatMap { $0.symmetricDifference(held[0]) }
        return Set(MeshStep.topics.filter { topic in !differing.contains { $0.title.hasPrefix("t\(topic)") } })
    }

    // MARK: Clients

    private func perform(_ write: MeshStep.Write, number: Int) async {
        let absent: JSONValue = ["id": "none", "namespace": "notes", "title": .string("t\(write.topic)")]
        var row = await rows(of: write.topic, at: write.store).last ?? TitleRow(absent)
        if write.kind.writesText { row.text = "text \(number)" }
        if write.kind == .rename { row.title = "t\(write.topic) as \(number)" }
        let targetID = await rows(of: write.target, at: write.store).last?.id ?? "none"
        let wasAgreed = await agreedTopics().isSuperset(of: write.topics)
        let request = Self.request(write, row, targetID: targetID)
        guard row.id != "none" || write.kind.writesText,
            await stores[write.store].json(request.method, "/api/v1" + request.path, request.body).status < 300
        else { return }
        let target = write.kind == .link ? " to \(targetID.prefix(8))" : ""
        trace?("CLIENT \(Self.names[write.store]) \(write.kind) \(row)\(target)\(write.isPushed ? "" : ", not pushed")")
        if write.store == MeshStep.third { received.insert(row.text) }
        for body in stores[write.store].takePushes() where write.isPushed {
            for peer in reachablePeers(of: write.store) { await push(body, to: peer) }
        }
        await pushAsMneme()
        let lacking = await storesLacking(row.text, of: write.topic)
        writes.append(
            Acknowledged(
                write: write, row: row, targetID: targetID, wasAgreed: wasAgreed,
                wasSettled: settledTopics.isSuperset(of: write.topics), reachedAll: write.isPushed && fault == nil,
                lacking: lacking))
        settledTopics.subtract(write.topics)
    }

    private static func request(
        _ write: MeshStep.Write, _ row: TitleRow, targetID: String
    ) -> (method: String, path: String, body: JSONValue?) {
        let id = JSONValue.string(row.id)
        let new: JSONValue = ["namespace": "notes", "title": .string(row.title), "content": .string(row.text)]
        switch write.kind {
        case .store: return ("POST", "/memories", new)
        case .bulkStore: return ("POST", "/memories/bulk", [new])
        case .edit: return ("PUT", "/memories/\(row.id)", ["content": .string(row.text)])
        case .rename: return ("PUT", "/memories/\(row.id)", ["title": .string(row.title)])
        case .delete: return ("DELETE", "/memories/\(row.id)", nil)
        case .archive: return ("POST", "/archive", ["ids": [id]])
        case .link: return ("POST", "/links", ["source_id": id, "target_id": .string(targetID)])
        case .standard: return ("POST", "/namespaces/\(write.namespace)/standard", ["id": id])
        }
    }

    // MARK: Between the stores

    private func reachablePeers(of store: Int) -> [Int] {
        MeshStep.stores.filter {
            $0 != store && ![.stopped(store), .stopped($0), .cut(from: store, to: $0)].contains(fault)
        }
    }

    private func wait() async {
        trace?("WAIT")
        clock.advance(milliseconds: 3_000)
        await pushAsMneme(retriesDeadLetters: true)
        if fault == nil { settledTopics = await agreedTopics() }
        for store in MeshStep.stores {
            for peer in reachablePeers(of: store) { await pull(at: store, from: peer) }
        }
        await pushAsMneme()
    }

    private func pull(at store: Int, from peer: Int) async {
        if store == MeshStep.third, let sender = senders[peer] {
            received.formUnion(await stores[peer].rows().map { TitleRow($0).text })
            return await sender.pull()
        }
        let rows = await stores[peer].rows(since: watermarks[[store, peer]] ?? "")
        guard let last = rows.last?["updated_at"]?.stringValue else { return }
        watermarks[[store, peer]] = last
        await push(["sender_agent_id": "catch-up", "memories": .array(rows)], to: store)
    }

    private func push(_ body: JSONValue, to store: Int) async {
        if store == MeshStep.third {
            received.formUnion((body["memories"]?.arrayValue ?? []).map { TitleRow($0).text })
        }
        trace?("  \(body["sender_agent_id"]?.stringValue ?? "") -> \(Self.names[store]) \(MeshRun.summary(body))")
        _ = await stores[store].json("POST", "/api/v1/sync/push", body)
    }

    private func startSenders() async throws {
        for peer in MeshStep.stores where peer != MeshStep.third {
            senders[peer] = try await SimulatedSender(
                stores[MeshStep.third], name: Self.names[MeshStep.third], peer: Self.names[peer], clock: clock
            ) { [store = stores[peer], trace] request in
                // A read has no body, and is left out of the trace.
                if let trace, let body = try? JSONValue.parse(request.body) {
                    trace("  Mneme -> \(Self.names[peer]) \(MeshRun.summary(body))")
                }
                return store.httpResponse(await store.respond(request.method, request.target, body: request.body))
            }
        }
    }

    private func pushAsMneme(retriesDeadLetters: Bool = false) async {
        for peer in reachablePeers(of: MeshStep.third) {
            guard var sender = senders[peer] else { continue }
            do { try await sender.push(retriesDeadLetters: retriesDeadLetters) } catch { trace?("  failed: \(error)") }
            senders[peer] = sender
        }
    }
}
