import Foundation
import MnemeStore
import Service
import Synchronization

/// A single-node `MemoryService` without consensus, which applies commands immediately to a real store in a temporary
/// directory.
///
/// Every response comes from that store.
public final class LocalStore: ServiceDouble {
    public let store: MemoryStore
    public let directory: String
    private let identity: UInt64
    private let touchClock: (@Sendable () -> Int64)?
    private let index: Mutex<UInt64>
    /// The error from a command that the API accepted but the store failed on. Any such error is a bug.
    private let failure = Mutex<String?>(nil)

    /// - Parameters:
    ///   - identity: The cluster's identity. Watches need one other than zero.
    ///   - touchClock: The time at which recalls count their accesses. Without it, they count none.
    public init(
        featureLevel: UInt16 = FeatureLevel.max, options: StoreOptions = StoreOptions(), identity: UInt64 = 0,
        touchClock: (@Sendable () -> Int64)? = nil
    ) throws {
        self.identity = identity
        self.touchClock = touchClock
        directory =
            FileManager.default.temporaryDirectory.appendingPathComponent("mneme-store-\(UUID().uuidString)").path
        try EmptyStore(featureLevel: featureLevel, options: options).write(to: directory + "/store")
        store = try MemoryStore.open(directory: directory + "/store", options: options)
        index = Mutex(store.applied().index)
    }

    deinit {
        store.close()
        do {
            try FileManager.default.removeItem(atPath: directory)
        } catch {
            print("cannot remove \(directory): \(error)")
        }
    }

    /// Returns and clears the error of the last command that the store failed on.
    public func takeFailure() -> String? {
        failure.withLock { failure in
            defer { failure = nil }
            return failure
        }
    }

    /// The index of the last entry that was applied.
    public var lastIndex: UInt64 { index.withLock { $0 } }

    /// Raises the feature level by applying a configuration entry, as a real cluster does.
    public func raise(to featureLevel: UInt16) throws {
        _ = try append([1], kind: .configuration(featureLevel: featureLevel))
    }

    /// Applies an encoded command as the next entry, and returns its encoded outcome.
    public func append(_ command: [UInt8], kind: LogCommand.Kind = .command) throws -> (outcome: [UInt8], index: UInt64)
    {
        try index.withLock { index in
            let outcomes = try store.apply([LogCommand(index: index + 1, term: 1, kind: kind, command: command)])
            index += 1
            return (outcomes[0], index)
        }
    }

    /// Validates a command and applies it as the next entry.
    public func commit(_ envelope: CommandEnvelope) throws(ServiceError) -> Committed {
        do {
            try CommandCodec.check(envelope)
            let (outcome, index) = try append(CommandCodec.encode(envelope))
            return Committed(outcome: try OutcomeCodec.decode(outcome), index: index)
        } catch {
            failure.withLock { $0 = "\(error)" }
            throw .storage("\(error)")
        }
    }

    public func submit(_ envelope: CommandEnvelope, timeoutMilliseconds: Int) async throws(ServiceError) -> Committed {
        try commit(envelope)
    }

    public func featureLevel() -> UInt16 { store.featureLevel() }
    public func keyRing() -> KeyRing { store.keyRing() }
    public func fleet() -> FleetState? { store.fleet() }
    public func recentDigests() -> [RecentDigests.Entry] { store.recentDigests() }
    public func clusterIdentity() -> UInt64 { identity }

    public func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {
        guard let touchClock, !ids.isEmpty else { return }
        // `takeFailure` reports the error.
        do { _ = try commit(recaller.touch(ids, atNanoseconds: touchClock())) } catch { return }
    }

    public func readBarrier(
        _ consistency: Consistency, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        ReadStamp(appliedIndex: lastIndex, ageMilliseconds: 0)
    }

    public func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        do throws(StoreError) { return try store.read(body) } catch { throw .storage("\(error)") }
    }

    public func status() async -> NodeStatus {
        NodeStatus(
            nodeID: 1, clusterID: "fuzz", role: "leader", term: 1, leaderID: 1, commitIndex: 1, appliedIndex: 1,
            lastIndex: 1, firstIndex: 1, digest: "", logBytes: 0, uptimeMilliseconds: 0, membership: "voter",
            members: [])
    }
    public func metricsText() async -> String { "" }
}
