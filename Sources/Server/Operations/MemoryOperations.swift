import Logging
import Retry

/// The operations on the store, shared by all interfaces. Each takes a typed request and a `Caller`, and returns a
/// typed result.
///
/// The operations are defined in extensions, grouped by subject. This file holds their common read and write paths. All
/// rules that HTTP and MCP share live in this module, and `service` is internal so that no interface can bypass them.
/// It calls `Authenticator` and `FleetView`, and is called by `ClusterAdmin` and `FleetCoordinator`.
public final class MemoryOperations: Sendable {
    typealias Read<Value> = @Sendable (StoreReader) throws(StoreError) -> Value

    let service: any MemoryService
    let cluster: (any ClusterService)?
    public let fleetView: FleetView
    public let authenticator: Authenticator
    let barrier: ReadBarrier
    private let activeModel: @Sendable () -> EmbeddingService?
    /// The active embedding model. It can change at any time, so a query should read this property only once.
    var embedding: EmbeddingService? { activeModel() }
    private let activeReranker: @Sendable () -> RerankingService?
    var reranking: RerankingService? { activeReranker() }
    let options: OperationOptions
    public let peers: FederationInfo?
    let awaitedCopies = AwaitedCopies()
    let feed: ChangeFeed
    let renewals: RecordRenewals

    /// - Parameters:
    ///   - cluster: Nil if membership cannot be read or changed through this node.
    ///   - embedding: Nil for keyword-only recall.
    ///   - activeModel: Returns the current model. Use it instead of `embedding` if the model can change.
    ///   - reranking: Nil disables reranking.
    ///   - activeReranker: Returns the current reranker. Use it instead of `reranking` if that can change.
    ///   - peers: Nil if this cluster has no federation peers.
    public init(
        service: any MemoryService, cluster: (any ClusterService)? = nil, embedding: EmbeddingService? = nil,
        activeModel: (@Sendable () -> EmbeddingService?)? = nil, reranking: RerankingService? = nil,
        activeReranker: (@Sendable () -> RerankingService?)? = nil,
        options: OperationOptions = OperationOptions(), peers: FederationInfo? = nil
    ) {
        self.service = service
        self.cluster = cluster
        self.activeModel = activeModel ?? { embedding }
        self.activeReranker = activeReranker ?? { reranking }
        self.options = options
        self.peers = peers
        barrier = ReadBarrier(service: service, options: options)
        fleetView = FleetView(service: service, options: options)
        authenticator = Authenticator(service: service, fleetView: fleetView, options: options)
        renewals = RecordRenewals(service: service, options: options)
        feed = ChangeFeed(service: service, watchersMax: options.watchersMax)
    }

    /// One reading of the cluster clock.
    struct Moment {
        var nanoseconds: Int64
        /// The later of the system time and the cluster time. This property and `clockDisagreement` are set only while
        /// the two differ.
        var laterClockNanoseconds: Int64?
        var clockDisagreement: String?

        var ttlStartNanoseconds: Int64 { laterClockNanoseconds ?? nanoseconds }
        var text: String { Timestamp.text(nanoseconds: nanoseconds) }
    }

    func now() -> Moment { Moment(nanoseconds: options.clockNanoseconds()) }
    func freshID() -> String {
        IDGenerator.uuid((options.random(), options.random()), shardNumber: service.fleet()?.ownShard?.number)
    }

    // MARK: Reads

    /// Authorizes the caller, waits for its consistency level, and reads from the store.
    /// - Parameters:
    ///   - isBrief: Whether the read takes only microseconds, so that it is cheaper to run on the calling thread.
    ///   - isSmall: Whether the read asks for few rows (`ReadContext.isSmall`).
    ///   - body: The read. It receives the time against which expiry is checked.
    func query<Value: Sendable>(
        _ name: String, _ caller: Caller, needs access: Access = .read, isBrief: Bool = false, isSmall: Bool = false,
        _ body: @escaping @Sendable (StoreReader, Moment) throws(StoreError) -> Value
    ) async throws(OperationError) -> Stamped<Value> {
        let result = try await queryUntyped(name, caller, needs: access, isBrief: isBrief, isSmall: isSmall) {
            (reader, now) throws(StoreError) in Untyped(try body(reader, now))
        }
        return result.with(result.value.typed())
    }

    private func queryUntyped(
        _ name: String, _ caller: Caller, needs access: Access, isBrief: Bool, isSmall: Bool,
        _ body: @escaping @Sendable (StoreReader, Moment) throws(StoreError) -> Untyped
    ) async throws(OperationError) -> Stamped<Untyped> {
        try caller.authorize(access)
        let stamp = try await barrier(caller.consistency, caller)
        let now = now()
        return try await readUntyped(name, caller, after: stamp, isBrief: isBrief, isSmall: isSmall, reach: nil) {
            (reader) throws(StoreError) in
            try body(reader, now)
        }
    }

    /// Reads this node's current state, restricted to the caller's visibility. That state may be newer than the one
    /// that the barrier waited for.
    func read<Value: Sendable>(
        _ name: String, _ caller: Caller, after barrier: StateStamp? = nil, isBrief: Bool = false,
        isSmall: Bool = false, reach: RecallReach? = nil,
        _ body: @escaping Read<Value>
    ) async throws(OperationError) -> Stamped<Value> {
        let result = try await readUntyped(
            name, caller, after: barrier, isBrief: isBrief, isSmall: isSmall, reach: reach
        ) { (reader) throws(StoreError) in Untyped(try body(reader)) }
        return result.with(result.value.typed())
    }

    private func readUntyped(
        _ name: String, _ caller: Caller, after barrier: StateStamp?, isBrief: Bool, isSmall: Bool, reach: RecallReach?,
        _ body: @escaping Read<Untyped>
    ) async throws(OperationError) -> Stamped<Untyped> {
        try fleetView.requireListed()
        let viewingNamespace = caller.asAgent
        let namespaces = caller.readableNamespaces
        let agentID = caller.permit?.key.agentID
        let cluster = watchedCluster
        try check(viewingNamespace.flatMap(Validation.namespace), of: "as_agent")
        let epoch = caller.routing.expectedEpoch
        let stamping: Read<Stamped<Untyped>?> = { (reader) throws(StoreError) in
            guard epoch == nil || epoch == reader.fleet?.epoch else { return nil }
            // An epoch is published before its rows are readable, so a snapshot can be older than the routing.
            if let routed = caller.routing.routedEpoch, reader.fleet?.epoch ?? routed < routed { return nil }
            var stamp = barrier ?? StateStamp(appliedIndex: 0)
            stamp.appliedIndex = reader.reflectedIndex
            stamp.position = cluster.map {
                WatchPosition(cluster: $0, number: Change.lastNumber(atIndex: reader.appliedIndex))
            }
            let confined = reader.viewed(from: viewingNamespace).restricted(to: namespaces, agentID: agentID)
            return Stamped(value: try body(confined), stamp: stamp)
        }
        let result: Stamped<Untyped>?
        do throws(ServiceError) {
            // A read with a viewing namespace is never brief, because it may skip any number of hidden rows.
            if isBrief, viewingNamespace == nil, let brief = try service.readIfIdle(stamping) {
                result = brief
            } else {
                var context = readContext(name, caller, isSmall: isSmall)
                context.reach = reach
                result = try await service.read(context, in: nil, stamping)
            }
        } catch {
            throw failure(error, during: name)
        }
        // The caller may have been authenticated against an older state than the one just read.
        try authenticator.reauthenticate(caller)
        guard let result else { throw OperationError(.moving) }
        caller.tracedIndexes?.recordRead(at: result.stamp)
        return result
    }

    /// Reads this node's state without the checks of `read`. Only for work that a cluster needs to become a shard.
    func readEvenIfUnlisted<Value: Sendable>(
        _ operation: String, _ body: @escaping Read<Value>
    ) async throws(OperationError) -> Value {
        do { return try await service.read(body) } catch { throw failure(error, during: operation) }
    }

    func readContext(_ name: String, _ caller: Caller, isSmall: Bool) -> ReadContext {
        let wait = Duration.milliseconds(caller.milliseconds(atMost: options.readTimeoutMilliseconds))
        var context = ReadContext(client: caller.client, name: name, deadline: .now + wait)
        context.isSmall = isSmall
        context.waitMillisecondsMax = caller.waitMillisecondsMax
        return context
    }

    /// Performs an optional read and returns nil on failure. Storage errors are still logged.
    func readIfPossible<Value: Sendable>(
        _ name: String, _ caller: Caller, isBrief: Bool = false, _ body: @escaping Read<Value>
    ) async -> Value? {
        guard service.canReadPromptly() else { return nil }
        // The caller can respond without the value.
        do { return try await read(name, caller, isBrief: isBrief, body).value } catch { return nil }
    }

    // MARK: Writes

    /// Authorizes the caller, proposes a command and waits for its outcome.
    /// - Parameter mayMissQuorum: If true, a missed federation quorum is reported in the result instead of being
    ///   thrown.
    func submit(
        _ command: Command, _ caller: Caller, needs access: Access = .write, at now: Moment,
        vectors: TextVectors? = nil,
        mayMissQuorum: Bool = false, commandOptions: CommandOptions = CommandOptions()
    ) async throws(OperationError) -> Committed {
        try caller.authorize(access)
        try caller.checkClaim()
        try fleetView.requireOwnLease(caller)
        if !command.admitsCluster { try fleetView.requireListed() }
        // The state machine checks the command's timestamp against the agreed cluster time.
        try await synchronizeClock()
        if !caller.leases.isEmpty { try await endExpiredLeases() }
        let (leases, ended) = try await checkLeases(caller)
        var envelope = CommandEnvelope(
            timeNanoseconds: now.nanoseconds, idempotency: commandOptions.isDryRun ? nil : caller.idempotency,
            command: command, vectors: vectors, caller: caller.effectiveAgentID)
        // A write under an ended lease is still proposed, so that a retry gets its first outcome.
        envelope.leases = ended.map { [$0] } ?? leases
        envelope.options = try envelopeOptions(commandOptions, of: command, caller)
        if authenticator.needsCredential(command, caller) {
            envelope.credential = authenticator.verifiedCredential(of: caller)
        }
        var committed = try await propose(envelope, caller)
        if case .refused(.registrationUnknown, let requester) = committed.outcome {
            committed = try await propose(
                addingRegistration(to: envelope, requester: requester.nonEmpty, caller), caller)
        }
        caller.tracedIndexes?.recordWrite(at: committed.index)
        // Apply refuses the lease of another shard without looking at it.
        if let ended, case .refused(let why, _) = committed.outcome, why == .elsewhere || why == .fleetConflict {
            // After a move, another shard may keep the first outcome.
            try fleetView.requireSameEpoch(caller)
            committed.outcome = .refused(.leaseEnded, detail: ended.description)
        }
        try fleetView.checkOwnership(of: committed.outcome, caller)
        if case .refused(.notAdmitted, _) = committed.outcome { throw authenticator.authenticationFailure() }
        if case .refused(.leaseEnded, _) = committed.outcome { throw refusal(committed) }
        switch committed.outcome {
        case .updated(let memory), .versionConflict(let memory):
            // Idempotent outcomes are stored per agent, so this one may belong to another key of the agent that has
            // wider access.
            if caller.readableNamespaces?.contains(memory.namespace) == false { throw .notFound(at: committed.stamp) }
        default: break
        }
        if !mayMissQuorum, let quorum = committed.quorum, let reason = quorum.missReason {
            throw OperationError(.quorumNotMet(quorum, reason: reason), at: committed.stamp)
        }
        if service.fleet() != nil, command.footprint.changesSettings, case .counted = committed.outcome {
            committed.pendingShards = try await FleetCoordinator(self).spreadSettings(caller)
        }
        await warnOfCurrentText(after: envelope, committed, caller)
        return committed
    }

    private func propose(_ envelope: CommandEnvelope, _ caller: Caller) async throws(OperationError) -> Committed {
        do throws(ServiceError) {
            let turn = try await caller.deferredAdmission?.takeTurn(from: service) ?? caller.turn
            defer { turn?.end() }
            return try await service.submit(envelope, timeoutMilliseconds: stepMilliseconds(caller), in: turn)
        } catch {
            throw failure(error, during: "write")
        }
    }

    /// Returns the options that a command carries, or nil if it needs none.
    private func envelopeOptions(
        _ requested: CommandOptions, of command: Command, _ caller: Caller
    ) throws(OperationError) -> CommandOptions? {
        try check(caller.asAgent.flatMap(Validation.namespace), of: "as_agent")
        var commandOptions = requested
        commandOptions.viewingNamespace = caller.asAgent
        if caller.followsV2, command.hasV2Rules {
            commandOptions.intent = commandOptions.intent ?? WriteIntent()
            commandOptions.intent?.flags.insert(.followsV2)
        }
        // During an upgrade, a write has its earlier meaning. A dated one is refused, since it would get the wrong date.
        if service.featureLevel() < FeatureLevel.trustedTime, commandOptions.intent?.statedAt == nil {
            commandOptions.intent = nil
        }
        // The presence of options, even empty ones, tells the state machine to scope the idempotency key to its agent.
        return commandOptions != CommandOptions() || caller.idempotency != nil ? commandOptions : nil
    }

    /// Submits a command whose outcome is a row count.
    func submitCounting(
        _ command: Command, _ caller: Caller, needs access: Access = .write, at now: Moment,
        commandOptions: CommandOptions = CommandOptions()
    ) async throws(OperationError) -> Stamped<Int> {
        let committed = try await submit(command, caller, needs: access, at: now, commandOptions: commandOptions)
        guard case .counted(let count) = committed.outcome else { throw refusal(committed) }
        return committed.with(count)
    }

    func failure(_ error: ServiceError, during operation: String) -> OperationError {
        OperationError(error, during: operation, logger: options.logger)
    }
}

extension Command {
    fileprivate var hasV2Rules: Bool {
        switch self {
        case .governed, .remember, .correct, .archive, .forget, .restore, .revert, .consolidate, .link, .unlink: true
        default: false
        }
    }
}

extension OperationError {
    /// Also logs a failure of the store.
    init(_ error: ServiceError, during operation: String, logger: Logger) {
        if case .storage(let reason) = error {
            logger.error("store failed", metadata: ["during": "\(operation)", "reason": "\(reason)"])
        }
        self.init(.service(error))
    }
}
