import HistoryCheckers
/// Everything that the parts of one run share.
///
/// It also tells them when the run is over. A test bed serves only one run.
import JSON
import Synchronization

public final class TestBed: Sendable {
    public let database: any Database
    public let recorder: Recorder
    public let guardian: Guardian
    public let seed: UInt64
    public let directory: String
    public let sabotage: Sabotage?
    /// Clients have a bug on purpose: they take a lost answer for a failure.
    public let isClientBroken: Bool
    /// The stores beside the cluster, of a workload that has some.
    public let mesh: StoreMesh?
    private let over = Atomic<Bool>(false)
    private let calm = Atomic<Bool>(false)
    private let numbers = Atomic<Int>(1)

    public init(
        database: any Database, recorder: Recorder, guardian: Guardian, seed: UInt64, directory: String,
        sabotage: Sabotage? = nil, isClientBroken: Bool = false, mesh: StoreMesh? = nil
    ) {
        self.mesh = mesh
        self.isClientBroken = isClientBroken
        self.sabotage = sabotage
        self.database = database
        self.recorder = recorder
        self.guardian = guardian
        self.seed = seed
        self.directory = directory
    }

    /// The last fault is over: clients end what they do and begin nothing new.
    public var isCalm: Bool { calm.load(ordering: .relaxed) }
    public func calmDown() { calm.store(true, ordering: .relaxed) }
    /// Nobody looks at the cluster any more.
    public var isOver: Bool { over.load(ordering: .relaxed) }
    public func end() {
        calmDown()
        over.store(true, ordering: .relaxed)
    }

    /// A number that nobody else in this run gets: values that are unique say which write they came from.
    public func uniqueNumber() -> Int { numbers.wrappingAdd(1, ordering: .relaxed).oldValue }

    // MARK: what clients know of each other's work

    /// Things made during the run, by kind, such as ids of memories.
    private let made = Mutex<[String: [JSONValue]]>([:])

    public func remember(_ kind: String, _ value: JSONValue) { made.withLock { $0[kind, default: []].append(value) } }
    public func remembered(_ kind: String) -> [JSONValue] { made.withLock { $0[kind] ?? [] } }
    /// One of the last `among`, by chance; nil when there is none yet.
    public func recent(_ kind: String, among: Int, _ dice: inout Dice) -> JSONValue? {
        made.withLock { made in
            let all = made[kind] ?? []
            return all.isEmpty
                ? nil : all.suffix(among)[all.count - 1 - Int.random(in: 0..<min(among, all.count), using: &dice)]
        }
    }

    // MARK: receivers

    private let receivers = Mutex<[HookReceiver]>([])
    func keep(_ receiver: HookReceiver) { receivers.withLock { $0.append(receiver) } }
    func stopReceivers() async {
        for receiver in receivers.withLock({ $0 }) { await receiver.stop() }
    }

    /// The database by its own name, for workloads and faults that only it knows.
    public var mneme: MnemeDatabase? { database as? MnemeDatabase }
}
