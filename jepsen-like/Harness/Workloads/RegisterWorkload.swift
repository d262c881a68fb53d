import HistoryCheckers
import JSON

/// Reads, writes and compare-and-sets shared registers, which is the basic test of linearizability.
///
/// Each key is used for about two hundred operations, so that its whole history can be searched. Every written value is
/// unique, so a read shows which write it saw.
public struct RegisterWorkload: Workload {
    public let name: String
    public let summary: String
    /// Whether reads are served under the leader lease.
    private let isLeased: Bool
    private let keysAtOnce: Int
    private static let operationsPerKey = 150
    /// The number of keys that a lease-reading client reads in one step.
    private static let readsPerStep = 4
    private static let writePauseMilliseconds = 150.0

    public init() {
        name = "register"
        summary = "many clients read, write and compare-and-set the same registers"
        isLeased = false
        keysAtOnce = 8
    }

    private init(leasedReadsOf keys: Int) {
        name = "leased-reads"
        summary = "like register, but with reads under the leader lease, which must not be stale"
        isLeased = true
        keysAtOnce = keys
    }

    /// The variant with lease reads. It uses few keys, because a lease that lasts too long shows only in the latest
    /// writes.
    public static let leasedReads = RegisterWorkload(leasedReadsOf: 4)

    public var serveArguments: [String] { isLeased ? ["--lease-reads"] : [] }
    public func unsupportedReason(with database: any Database) -> String? {
        guard isLeased, !(database is MnemeDatabase) else { return nil }
        return "\(name) tests lease reads, which \(database.name) does not support"
    }

    public func step(_ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let generation = number / (keysAtOnce * Self.operationsPerKey)
        let first = generation * keysAtOnce
        let key = "r\(first + Int.random(in: 0..<keysAtOnce, using: &worker.rng))"
        if isLeased { return await leasedStep(key, keys: first..<first + keysAtOnce, number, &worker) }
        let draw = Int.random(in: 0..<10, using: &worker.rng)
        switch worker.bed.sabotage == .onlyReads ? 0 : draw {
        case 0..<5: await Self.read(key, &worker)
        case 5..<8: await Self.write(key, .integer(Int64(number)), &worker)
        default: await Self.compareAndSet(key, .integer(Int64(number)), &worker)
        }
    }

    /// Half of the clients only read, because a client that writes through an isolated leader blocks and would miss
    /// that leader's stale lease reads. Writers pause between writes, so that some are not blocked when a new leader is
    /// elected.
    private func leasedStep(_ key: String, keys: Range<Int>, _ number: Int, _ worker: inout Worker) async {
        if worker.number.isMultiple(of: 2) || worker.bed.sabotage == .onlyReads {
            for key in keys.shuffled(using: &worker.rng).prefix(Self.readsPerStep) {
                await Self.read("r\(key)", isLeased: true, &worker)
            }
        } else {
            await pause(worker.rng.exponentialDelay(meanMilliseconds: Self.writePauseMilliseconds))
            await Self.write(key, .integer(Int64(number)), &worker)
        }
    }

    @discardableResult
    static func read(
        _ key: String, at nodeIndex: Int? = nil, isLeased: Bool = false, _ worker: inout Worker
    ) async -> OperationResult {
        let database = worker.bed.database
        return await worker.perform("read", key: key, at: nodeIndex) {
            await database.perform(isLeased ? .readLeased(key) : .read(key), on: $0)
        }
    }

    @discardableResult
    static func write(
        _ key: String, _ value: JSONValue, at nodeIndex: Int? = nil, _ worker: inout Worker
    ) async -> OperationResult {
        let database = worker.bed.database
        return await worker.perform("write", key: key, value, at: nodeIndex, summarize: { _ in value }) {
            await database.perform(.write(key, value, .always), on: $0)
        }
    }

    /// Performs a compare-and-set as a read and a conditional write. A stale read is harmless, because the write
    /// requires the version that was read.
    static func compareAndSet(_ key: String, _ value: JSONValue, _ worker: inout Worker) async {
        let database = worker.bed.database
        let connection = worker.connection(to: worker.home)
        // Read the current value so that the comparison can succeed. This read is a separate operation in the history.
        guard case .ok(let old, let version, _) = await read(key, at: worker.home, &worker) else { return }
        let pair: JSONValue = [old, value]
        await worker.perform("cas", key: key, pair, at: worker.home, summarize: { _ in pair }) { _ in
            await database.perform(.write(key, value, version.map { .version($0) } ?? .absent), on: connection)
        }
    }

    public func finish(_ worker: inout Worker) async {
        let last = worker.bed.uniqueNumber() / (keysAtOnce * Self.operationsPerKey)
        for key in 0..<(last + 1) * keysAtOnce { await Self.read("r\(key)", isLeased: isLeased, &worker) }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [RegisterHistoryChecker.check(calls, limits: limits), IndexOrderChecker.check(calls)]
    }
}
