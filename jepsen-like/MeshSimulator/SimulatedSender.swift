import Federation
import LocalStore
import MnemeHTTPClient
import MnemeStore
import Service

/// Does for one peer what a Mneme leader does, in single steps and without timers. A new value is a new leader.
struct SimulatedSender: Sendable {
    private let service: LocalStore
    private let address: String
    private let clock: MeshClock
    private let catchUp: PeerCatchUp
    private let startChange: Int64
    private var planner: PushPlanner

    /// Returns nil for a v0.6.3 node.
    /// - Parameter transport: Returns nil if the request or its response is lost.
    init?(
        _ store: SimulatedStore, name: String, peer: String, clock: MeshClock,
        transport: @escaping @Sendable (PeerRequest) async -> HTTPResponse?
    ) async throws {
        guard case .mneme(let service, _, _) = store else { return nil }
        let address = "http://\(peer)"
        func context() -> PeerContext {
            let client = PeerClient(quorumTimeoutMilliseconds: 0) { request async throws(ExchangeError) in
                guard let response = await transport(request) else { throw .closed(afterSending: true) }
                return response
            }
            return PeerContext(
                address: address, client: client, sender: "host:\(name)", service: service, storeID: { name },
                nowNanoseconds: clock.now)
        }
        self.service = service
        self.address = address
        self.clock = clock
        catchUp = PeerCatchUp(context())
        planner = PushPlanner(context())
        startChange = try await service.read { (reader) throws(StoreError) in
            try reader.changes(after: 0, limit: 1).last
        }
        try await record(.init(address: address))
    }

    func pull() async {
        // A failure can be ignored, because the next pass fetches the same rows again.
        _ = try? await catchUp.pass(fromBeginning: true)
    }

    /// Pushes a page of changes, and optionally retries the changes that the peer rejected earlier.
    mutating func push(limit: Int = 500, retriesDeadLetters: Bool) async throws {
        let (changes, items) = try await service.read { [address, startChange] (reader) throws(StoreError) in
            let acked = try reader.peers().first { $0.address == address }?.acked ?? 0
            let changes = try reader.changes(after: acked, limit: limit).changes
            return (changes, try reader.pushItems(changes, for: address, leadingAfter: startChange))
        }
        if !changes.isEmpty || planner.postponedWait == 0 {
            let rejected = try await planner.send(items)
            try await record(.init(address: address, acked: changes.last?.number, deadLetters: rejected))
        }
        guard retriesDeadLetters else { return }
        let (retried, retries) = try await service.read { [address] (reader) throws(StoreError) in
            let changes = try reader.deadLetteredChanges(of: address, limit: 200)
            return (changes.map(\.number), try reader.pushItems(retrying: changes, for: address))
        }
        guard !retried.isEmpty else { return }
        let rejected = try await planner.send(retries)
        let accepted = retried.filter { number in !rejected.contains { $0.change == number } }
        try await record(.init(address: address, deadLetters: rejected, resolved: accepted))
    }

    /// The ids and namespaces of the changes that are reported as rejected.
    func rejectedIDs() async throws -> [String] {
        try await service.read { [address] (reader) throws(StoreError) in
            try reader.deadLetters(of: address, limit: 200).map(\.id)
        }
    }

    private func record(_ update: RecordProgressCommand.PeerUpdate) async throws {
        let now = clock.now()
        let command = RecordProgressCommand(peers: [update], at: Timestamp.text(nanoseconds: now))
        _ = try await service.submit(
            CommandEnvelope(timeNanoseconds: now, command: .recordProgress(command)), timeoutMilliseconds: 0)
    }
}
