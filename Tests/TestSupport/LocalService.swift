import Foundation
import JSON
import LocalStore
import MnemeStore
import Randomness
import Synchronization
import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import Service

/// A `LocalStore` that records its calls. Tests can inject failures, but every successful result comes from the store.
final class LocalService: ServiceDouble {
    private struct State {
        var locatedMembers: [MembershipView.Member]?
        var storage: StorageReport?
        var submitFailure: ServiceError?
        var failingFromIndex: UInt64 = 0
        var barrierFailure: ServiceError?
        var readFailure: ServiceError?
        var readFailureAfterWrite: ServiceError?
        var barriers: [Consistency] = []
        var touched: [[String]] = []
        var queuedTouches: [(ids: [String], recaller: RecallCaller)] = []
        var submitted: [CommandEnvelope] = []
        var afterBarrier: (@Sendable () async -> Void)?
        var beforeSubmit: (@Sendable () async -> Void)?
    }
    /// If set, the state of an entry whose rows are not readable yet.
    let publishedFleet = Mutex<FleetState?>(nil)
    /// If set, the level that the node reports instead of its store's, as a shard of an earlier release would.
    let reportedLevel = Mutex<UInt16?>(nil)
    let writeQueue = WriteQueue()
    /// The number of reads that would commit a node's open transaction.
    let readCount = Atomic(0)
    private let local: LocalStore
    private let identity: UInt64
    private let state = Mutex(State())

    /// - Parameters:
    ///   - featureLevel: The feature level of the simulated cluster.
    ///   - vectorModel: The model whose vectors recall uses, or nil for none.
    init(
        featureLevel: UInt16 = FeatureLevel.max, vectorModel: VectorModel? = nil,
        options: StoreOptions = StoreOptions(),
        identity: UInt64 = 1
    ) throws {
        self.identity = identity
        var options = options
        options.vectorModel = vectorModel
        local = try LocalStore(featureLevel: featureLevel, options: options)
    }

    var store: MemoryStore { local.store }

    func raise(to featureLevel: UInt16) throws { try local.raise(to: featureLevel) }
    func featureLevel() -> UInt16 { reportedLevel.withLock { $0 } ?? store.featureLevel() }
    func clusterIdentity() -> UInt64 { identity }
    func lastLinkVersion() -> UInt64 { store.lastLinkVersion() }
    func observeChanges(_ observer: @escaping @Sendable () -> Void) { store.observePeers { _ in observer() } }
    func keyRing() -> KeyRing { store.keyRing() }
    func fleet() -> FleetState? { publishedFleet.withLock { $0 } ?? store.fleet() }
    func sites() -> Sites { store.sites() }
    func recentDigests() -> [RecentDigests.Entry] { store.recentDigests() }

    func admit(
        _ size: WriteSize, until deadline: ContinuousClock.Instant, for client: (any WaitingClient)?
    ) async throws(ServiceError) -> WriteTurn? {
        try await writeQueue.enter(bytes: 1, until: deadline)
    }

    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> Committed {
        await state.withLock { $0.beforeSubmit.take() }?()
        return try state.withLock { state throws(ServiceError) in
            if let failure = state.submitFailure, index >= state.failingFromIndex { throw failure }
            state.submitted.append(envelope)
            if let failure = state.readFailureAfterWrite.take() { state.readFailure = failure }
            return try local.commit(envelope)
        }
    }

    func enqueueTouch(ids: [String], by recaller: RecallCaller, mayWait: Bool) {
        state.withLock { state in
            state.touched.append(ids)
            state.queuedTouches.append((ids, recaller))
        }
    }

    /// Applies the queued touches, which a real node does shortly after a recall.
    func applyTouches(atNanoseconds now: Int64) async throws {
        for (ids, recaller) in state.withLock({ exchange(&$0.queuedTouches, with: []) }) {
            _ = try await submit(recaller.touch(ids, atNanoseconds: now), timeoutMilliseconds: 1_000)
        }
    }

    func readBarrier(
        _ consistency: Consistency, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        let result: Result<ReadStamp, ServiceError> = state.withLock { state in
            state.barriers.append(consistency)
            var bound: UInt64??
            if case .stale(let ageMax) = consistency { bound = .some(ageMax) }
            if case .some(.some(let ageMax)) = bound, ageMax < 7 {
                return .failure(.tooStale(ageMilliseconds: 7, ageMillisecondsMax: ageMax))
            }
            if let failure = state.barrierFailure, bound == nil { return .failure(failure) }
            return .success(ReadStamp(appliedIndex: index, ageMilliseconds: bound == nil ? 0 : 7))
        }
        let interposed = state.withLock { state in
            defer { state.afterBarrier = nil }
            return state.afterBarrier
        }
        await interposed?()
        return try result.get()
    }

    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        readCount.add(1, ordering: .relaxed)
        if let failure = state.withLock({ $0.readFailure }) { throw failure }
        return try await local.read(body)
    }

    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        readCount.add(1, ordering: .relaxed)
        if let failure = state.withLock({ $0.readFailure }) { throw failure }
        do throws(StoreError) {
            return try store.readIfIdle(body)
        } catch {
            throw .storage(error.description)
        }
    }

    func similarTitles(_ query: SimilarTitlesQuery, _ context: ReadContext) async throws(ServiceError) -> [String] {
        if let failure = state.withLock({ $0.readFailure }) { throw failure }
        do throws(StoreError) { return try store.loadSimilarTitles(query) } catch { throw .storage(error.description) }
    }

    func mayHaveTitle(_ start: TitleStart) -> Bool {
        // The search that follows reports the failure.
        state.withLock { $0.readFailure } != nil || (try? store.mayHaveTitle(start)) != false
    }

    func status() async -> NodeStatus {
        var member = MembershipView.Member(
            id: 2, address: "127.0.0.1:1", role: .learner, priority: 100, incarnation: 0)
        member.matchIndex = 3
        var status = NodeStatus(
            nodeID: 1, clusterID: "test", role: "leader", term: 1, leaderID: 1, commitIndex: index, appliedIndex: index,
            lastIndex: index, firstIndex: 1, digest: "00ff", logBytes: 0, uptimeMilliseconds: 5,
            membership: "voter", members: state.withLock { $0.locatedMembers } ?? [member])
        status.storage = state.withLock { $0.storage }
        return status
    }

    func metricsText() async -> String { "# TYPE mneme_raft_term gauge\nmneme_raft_term 1\n" }

    // MARK: Inspection and fault injection

    var index: UInt64 { local.lastIndex }
    var barriers: [Consistency] { state.withLock { $0.barriers } }
    var touched: [[String]] { state.withLock { $0.touched } }
    var submitted: [CommandEnvelope] { state.withLock { $0.submitted } }
    /// Runs `body` once, after the next read barrier and before the read that follows it.
    func interpose(_ body: @escaping @Sendable () async -> Void) { state.withLock { $0.afterBarrier = body } }
    /// Runs `body` once, before the next proposal reaches the log.
    func delayProposal(until body: (@Sendable () async -> Void)?) { state.withLock { $0.beforeSubmit = body } }
    /// Gives the cluster one member for each of these regions.
    func locateMembers(in regions: [String?]) {
        let members = zip(UInt64(1)..., regions).map { id, region in
            var member = MembershipView.Member(id: id, address: "", role: .learner, priority: 100, incarnation: 0)
            member.site = NodeSite(node: id, region: region)
            return member
        }
        state.withLock { $0.locatedMembers = members }
    }
    func reportFreeSpace(bytes: UInt64) {
        var storage = StorageReport()
        storage.freeBytes = bytes
        state.withLock { $0.storage = storage }
    }
    func failSubmits(_ failure: ServiceError?, after count: UInt64 = 0) {
        state.withLock { state in
            state.submitFailure = failure
            state.failingFromIndex = index + count
        }
    }
    func failBarriers(_ failure: ServiceError?) { state.withLock { $0.barrierFailure = failure } }
    func failReadsAfterNextWrite(_ failure: ServiceError) { state.withLock { $0.readFailureAfterWrite = failure } }
    func failReads(_ failure: ServiceError?) { state.withLock { $0.readFailure = failure } }
}

/// A wall clock that moves only when a test advances it.
final class TestClock: Sendable {
    private let now: Mutex<Int64>
    /// 2026-01-02T03:04:05.123456789Z.
    static let start: Int64 = 1_767_323_045_123_456_789
    static let startText = "2026-01-02T03:04:05.123456789+00:00"

    init() { now = Mutex(TestClock.start) }
    var nanoseconds: Int64 { now.withLock { $0 } }
    func advance(seconds: Int64) { now.withLock { $0 += seconds * 1_000_000_000 } }
}

/// The HTTP API over a fresh store, called in process.
struct APIFixture {
    let service: LocalService
    let clock = TestClock()
    let operations: MemoryOperations
    let api: MemoryAPI

    init(
        cluster: (any ClusterService)? = nil, featureLevel: UInt16 = FeatureLevel.max,
        store: StoreOptions = StoreOptions(), removalStepBytes: Int = OperationOptions().removalStepBytes,
        identity: UInt64 = 1, embedding: EmbeddingService? = nil, hasPeers: Bool = false,
        configure: (inout OperationOptions) -> Void = { _ in }
    ) throws {
        service = try LocalService(
            featureLevel: featureLevel, vectorModel: embedding?.model, options: store, identity: identity)
        let (clock, random) = (clock, SeededRandom(seed: 41 &+ identity))
        var options = OperationOptions(
            clockNanoseconds: { clock.nanoseconds }, random: { random.next() }, removalStepBytes: removalStepBytes)
        configure(&options)
        operations = MemoryOperations(
            service: service, cluster: cluster, embedding: embedding, options: options,
            peers: hasPeers ? FederationInfo(quorumWrites: 1, health: PeerHealth()) : nil)
        api = MemoryAPI(operations)
    }

    func send(
        _ method: String, _ target: String, headers: [(String, String)] = [], bytes: [UInt8] = [],
        bodyExceedsLimit: Bool = false
    ) async -> APIResponse {
        let parts = target.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        return await api.respond(
            to: APIRequest(
                method: method, path: String(parts[0]), rawQuery: parts.count > 1 ? String(parts[1]) : nil,
                headers: APIHeaders(headers), body: bytes, bodyExceedsLimit: bodyExceedsLimit))
    }

    func send(
        _ method: String, _ target: String, headers: [(String, String)] = [], json: String
    ) async -> APIResponse {
        await send(
            method, target, headers: [("Content-Type", "application/json")] + headers, bytes: Array(json.utf8))
    }

    /// Creates a memory and returns its id.
    func create(_ json: String, headers: [(String, String)] = []) async throws -> String {
        let response = await send("POST", "/api/v1/memories", headers: headers, json: json)
        try #require(response.status == 201, "\(response.text)")
        return try #require(response.json["id"]?.stringValue)
    }
}

final class SeededRandom: Sendable {
    private let base: Mutex<SplitMix64>

    init(seed: UInt64 = 42) { base = Mutex(SplitMix64(seed: seed)) }

    func next() -> UInt64 { base.withLock { $0.next() } }
}

extension APIResponse {
    var text: String { String(decoding: body, as: UTF8.self) }
    var json: JSONValue {
        do {
            return try JSONValue.parse(body)
        } catch {
            Issue.record("not JSON: \(text)")
            return .null
        }
    }
    var errorText: String? { json["error"]?.stringValue }
    /// Whether the body reports a missing permission, in the wording of either the request check or apply.
    var reportsMissingPermission: Bool {
        ["permission denied: ", "lacks the permission", "lacks permission", "no longer has permission"].contains {
            text.contains($0)
        }
    }
}

extension String {
    /// Splits the string at the first occurrence of `separator`.
    func splitOnce(_ separator: String) -> (before: String, after: String)? {
        guard let range = range(of: separator) else { return nil }
        return (String(self[..<range.lowerBound]), String(self[range.upperBound...]))
    }
}
