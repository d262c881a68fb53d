import Client
import HistoryCheckers
import JSON
import Randomness
import Synchronization

/// The state that the clients, nemeses and monitors of one run share, including the signals that the run is ending.
public final class TestBed: Sendable {
    public let database: any Database
    public let recorder: Recorder
    let access: ClientAccess
    public let seed: UInt64
    public let directory: String
    public let sabotage: Sabotage?
    /// Whether the clients have a deliberate bug: they treat a lost response as a failure.
    public let isClientBroken: Bool
    /// The stores that federate with the cluster, if the workload has any.
    public let mesh: StoreMesh?
    /// Receives short progress messages.
    let log: @Sendable (String) -> Void
    private let over = Atomic<Bool>(false)
    private let stopping = Atomic<Bool>(false)
    private let numbers = Atomic<Int>(1)

    /// - Parameter access: By default, the clients connect to the nodes themselves without a key.
    init(
        database: any Database, recorder: Recorder, seed: UInt64, directory: String, access: ClientAccess? = nil,
        sabotage: Sabotage? = nil, isClientBroken: Bool = false, mesh: StoreMesh? = nil,
        log: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.log = log
        self.mesh = mesh
        self.isClientBroken = isClientBroken
        self.sabotage = sabotage
        self.database = database
        self.recorder = recorder
        self.access = access ?? ClientAccess(to: database)
        self.seed = seed
        self.directory = directory
    }

    /// Whether the fault phase is over. Clients then finish their current operation and start no new one.
    public var isStoppingClients: Bool { stopping.load(ordering: .relaxed) }
    public func stopClients() { stopping.store(true, ordering: .relaxed) }
    /// Whether the run is over, including its final reads.
    public var isOver: Bool { over.load(ordering: .relaxed) }
    /// Signals the clients and monitors that the run is over.
    public func end() {
        stopClients()
        over.store(true, ordering: .relaxed)
    }

    /// Returns a number that is unique within the run. Unique values show which write a read observed.
    public func uniqueNumber() -> Int { numbers.wrappingAdd(1, ordering: .relaxed).oldValue }

    /// The time at which the newest of the acknowledged changes was invoked.
    private let lastChangeInvoked = Atomic<Int64>(0)
    func recordAcknowledgedChange(invoked: Int64) { lastChangeInvoked.max(invoked, ordering: .relaxed) }

    /// Waits until a client's change that begins after this call is acknowledged. Returns false after the limit.
    func awaitAcknowledgedChange(within limit: Duration) async -> Bool {
        let began = recorder.nanoseconds
        let deadline = ContinuousClock.now + limit
        while lastChangeInvoked.load(ordering: .relaxed) <= began {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(20)) else { return false }
        }
        return true
    }

    // MARK: State shared between clients

    /// Values that clients have shared during the run, such as memory ids, keyed by kind.
    private let sharedValues = Mutex<[String: [JSONValue]]>([:])

    private let counts = Mutex<[String: Int]>([:])

    /// Adds one to a counter, and returns its new value.
    func nextCount(of kind: String) -> Int {
        counts.withLock { counts in
            counts[kind, default: 0] += 1
            return counts[kind, default: 0]
        }
    }

    /// Shares a value with the other clients under the given kind.
    public func record(_ kind: String, _ value: JSONValue) {
        sharedValues.withLock { $0[kind, default: []].append(value) }
    }
    /// Returns all shared values of a kind, oldest first.
    public func recorded(_ kind: String) -> [JSONValue] { sharedValues.withLock { $0[kind] ?? [] } }
    /// Returns a random one of the last `among` values of a kind, or nil if there is none yet.
    public func recent(_ kind: String, among: Int, _ rng: inout SplitMix64) -> JSONValue? {
        sharedValues.withLock { made in
            let all = made[kind] ?? []
            return all.isEmpty
                ? nil : all.suffix(among)[all.count - 1 - Int.random(in: 0..<min(among, all.count), using: &rng)]
        }
    }

    /// Returns up to 60 values from the whole run, because a node may lack data from before a snapshot that it
    /// installed.
    func sample(of kind: String) -> [JSONValue] { Self.sample(recorded(kind)) }

    static func sample(_ values: [JSONValue]) -> [JSONValue] {
        let older = values.dropLast(20)
        let distance = max(1, (older.count + 39) / 40)
        return stride(from: 0, to: older.count, by: distance).map { older[$0] } + values.suffix(20)
    }

    /// Recent acknowledged writes with their answers, which any client may send again.
    let sentWrites = Mutex<[(request: ClientRequest, answer: JSONValue)]>([])

    // MARK: Webhook receivers

    private let receivers = Mutex<[HookReceiver]>([])
    func addReceiver(_ receiver: HookReceiver) { receivers.withLock { $0.append(receiver) } }
    func stopReceivers() async {
        for receiver in receivers.withLock({ $0 }) { await receiver.stop() }
    }

    /// The database if it is Mneme, for workloads and faults that support only Mneme.
    public var mneme: MnemeDatabase? { database as? MnemeDatabase }
}
