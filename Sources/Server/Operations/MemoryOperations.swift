import Logging

/// Everything one can do with the store: a typed request and a `Caller` in, a typed result out.
///
/// The operations are in the extensions, by subject; this file is their way to the cluster. Every rule that two surfaces
/// would share stands in this module, and `service` is internal so that no surface can pass by one.
public final class MemoryOperations: Sendable {
    typealias Read<Value> = @Sendable (StoreReader) throws(StoreError) -> Value

    let service: any MemoryService
    let cluster: (any ClusterService)?
    let backups: (any BackupSource)?
    private let answeringModel: @Sendable () -> EmbeddingService?
    /// The cluster may change its model at any time, so one question asks for it once.
    var embedding: EmbeddingService? { answeringModel() }
    let reranking: RerankingService?
    let options: OperationOptions
    public let peers: PeerFacts?
    let keyMeters: KeyMeters
    let doorCounts: DoorCounts

    /// - Parameters:
    ///   - cluster: nil when membership cannot be seen or changed through this node.
    ///   - embedding: nil when recall goes by words alone.
    ///   - answeringModel: takes the place of `embedding` where the model can change.
    ///   - reranking: nil when no recall is reranked.
    ///   - peers: nil when there are no stores of v0.6.3 beside this one.
    ///   - backups: nil when this node hands out none.
    public init(
        service: any MemoryService, cluster: (any ClusterService)? = nil, embedding: EmbeddingService? = nil,
        answeringModel: (@Sendable () -> EmbeddingService?)? = nil, reranking: RerankingService? = nil,
        options: OperationOptions = OperationOptions(), peers: PeerFacts? = nil, backups: (any BackupSource)? = nil
    ) {
        self.service = service
        self.cluster = cluster
        self.backups = backups
        self.answeringModel = answeringModel ?? { embedding }
        self.reranking = reranking
        self.options = options
        self.peers = peers
        keyMeters = KeyMeters(clock: options.steadyClock)
        doorCounts = DoorCounts(clock: options.steadyClock)
    }

    /// One reading of the cluster's clock.
    struct Moment {
        var nanoseconds: Int64
        /// These two are set while the machine's clock differs from the cluster's.
        var laterClockNanoseconds: Int64?
        var clockDisagreement: String?

        var ttlStartNanoseconds: Int64 { laterClockNanoseconds ?? nanoseconds }
        var text: String { Timestamp.text(nanoseconds: nanoseconds) }
    }

    func now() -> Moment { Moment(nanoseconds: options.clockNanoseconds()) }
    func freshID() -> String { FreshID.uuid((options.random(), options.random())) }

    // MARK: Reads

    /// Waits until this node is as fresh as the caller asks, and reads.
    /// - Parameters:
    ///   - isBrief: the read takes microseconds, which is less than a change of thread.
    ///   - body: gets the time by which memories count as expired.
    func query<Value: Sendable>(
        _ name: String, _ caller: Caller, needs access: Access = .read, isBrief: Bool = false,
        _ body: @escaping @Sendable (StoreReader, Moment) throws(StoreError) -> Value
    ) async throws(OperationError) -> Stamped<Value> {
        try caller.require(access)
        let (stamp, now) = (try await barrier(caller.consistency, caller), now())
        return try await read(name, caller, after: stamp, isBrief: isBrief) { (reader) throws(StoreError) in
            try body(reader, now)
        }
    }

    @discardableResult
    func barrier(_ consistency: Consistency, _ caller: Caller) async throws(OperationError) -> StateStamp {
        do throws(ServiceError) {
            let stamp = try await service.readBarrier(
                consistency, timeoutMilliseconds: caller.milliseconds(atMost: options.readTimeoutMilliseconds))
            return StateStamp(
                appliedIndex: stamp.appliedIndex, isStale: consistency.isStale, ageMilliseconds: stamp.ageMilliseconds)
        } catch {
            throw failure(error, during: "read barrier")
        }
    }

    /// Reads what this node has now, which may be newer than what a barrier has waited for.
    /// - Parameter isHint: the brief read only looks for similar titles, which needs no commit of the newest writes.
    func read<Value: Sendable>(
        _ name: String, _ caller: Caller, after barrier: StateStamp? = nil, isBrief: Bool = false, isHint: Bool = false,
        _ body: @escaping Read<Value>
    ) async throws(OperationError) -> Stamped<Value> {
        let position = caller.asAgent
        let namespaces = caller.readable
        let agentID = caller.permit?.key.agentID
        try check(position.flatMap(Validation.namespace), of: "as_agent")
        let stamping: Read<Stamped<Value>> = { (reader) throws(StoreError) in
            var stamp = barrier ?? StateStamp(appliedIndex: 0)
            stamp.appliedIndex = reader.appliedIndex
            let confined = reader.looking(from: position).confined(to: namespaces, agentID: agentID)
            return Stamped(value: try body(confined), stamp: stamp)
        }
        let result: Stamped<Value>
        do throws(ServiceError) {
            // From a position, any number of hidden rows may have to be passed over.
            if isBrief, position == nil,
                let brief = try isHint ? service.readHintIfIdle(stamping) : service.readIfIdle(stamping)
            {
                result = brief
            } else {
                let wait = Duration.milliseconds(caller.milliseconds(atMost: options.readTimeoutMilliseconds))
                result = try await service.read(
                    ReadTurn(client: caller.client, name: name, deadline: .now + wait), in: nil, stamping)
            }
        } catch {
            throw failure(error, during: name)
        }
        // The door may have judged by an older state than the one that was read.
        try readmit(caller)
        caller.entries?.noteRead(at: result.stamp)
        return result
    }

    /// For what an answer can do without. A failure of the store is logged all the same.
    func readIfPossible<Value: Sendable>(
        _ name: String, _ caller: Caller, isBrief: Bool = false, isHint: Bool = false, _ body: @escaping Read<Value>
    ) async -> Value? {
        do { return try await read(name, caller, isBrief: isBrief, isHint: isHint, body).value } catch { return nil }
    }

    // MARK: Writes

    /// - Parameter mayMissQuorum: too few peers are no failure of the operation.
    func submit(
        _ command: Command, _ caller: Caller, needs access: Access = .write, at now: Moment,
        mayMissQuorum: Bool = false, terms: CommandTerms = CommandTerms()
    ) async throws(OperationError) -> Committed {
        try caller.require(access)
        try caller.checkClaim()
        // Apply checks the command's time against the agreed one.
        try await synchronizeClock()
        var envelope = CommandEnvelope(
            timeNanoseconds: now.nanoseconds, idempotency: terms.isDryRun ? nil : caller.idempotency, command: command,
            caller: caller.saidName)
        envelope.terms = try await proposable(terms, caller)
        if needsCredential(command, caller) { envelope.credential = try await credential(of: caller) }
        let committed: Committed
        do throws(ServiceError) {
            committed = try await service.submit(
                envelope, timeoutMilliseconds: caller.milliseconds(atMost: options.writeTimeoutMilliseconds))
        } catch {
            throw failure(error, during: "write")
        }
        caller.entries?.noteWrite(at: committed.index)
        if case .refused(.notAdmitted, _) = committed.outcome { throw notAdmitted() }
        switch committed.outcome {
        case .updated(let memory), .versionConflict(let memory):
            // Kept outcomes go by the agent, so this one may have been meant for a wider key of it.
            if caller.readable?.contains(memory.namespace) == false { throw .notFound(at: committed.stamp) }
        default: break
        }
        if !mayMissQuorum, let quorum = committed.quorum, let reason = quorum.missReason {
            throw OperationError(.quorumNotMet(quorum, reason: reason), at: committed.stamp)
        }
        return committed
    }

    /// While a member runs an earlier build, a write goes without the terms that it can do without.
    private func proposable(_ asked: CommandTerms, _ caller: Caller) async throws(OperationError) -> CommandTerms? {
        try check(caller.asAgent.flatMap(Validation.namespace), of: "as_agent")
        var terms = asked
        terms.position = caller.asAgent
        if terms.areBinding { return terms }
        let hasOwnedKey = caller.idempotency != nil && caller.saidName != nil
        if hasOwnedKey || terms != CommandTerms() { await waitForFirstLevel(caller) }
        if terms != CommandTerms() { return try await hasLevel(FeatureLevel.rules, caller) ? terms : nil }
        // Even empty terms tell apply that the key comes with its owner.
        return caller.idempotency != nil && service.featureLevel() >= FeatureLevel.rules ? terms : nil
    }

    /// A new cluster takes writes some heartbeats before it has a level, and its first ones should not miss the rules.
    private func waitForFirstLevel(_ caller: Caller) async {
        guard !service.hasBaseline() else { return }
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: 1_000) / 2)
        while !service.hasBaseline(), ContinuousClock.now < deadline {
            do { try await Task.sleep(for: .milliseconds(10)) } catch { return }
        }
    }

    /// A node that has just joined does not know the level yet, so it catches up before it says no.
    func hasLevel(_ level: UInt16, _ caller: Caller) async throws(OperationError) -> Bool {
        if service.featureLevel() < level { try await barrier(.linearizable, caller) }
        return service.featureLevel() >= level
    }

    /// Submits a command that ends in a number of rows.
    func count(
        _ command: Command, _ caller: Caller, needs access: Access = .write, at now: Moment,
        terms: CommandTerms = CommandTerms()
    ) async throws(OperationError) -> Stamped<Int> {
        let committed = try await submit(command, caller, needs: access, at: now, terms: terms)
        guard case .counted(let count) = committed.outcome else { throw refusal(committed) }
        return committed.with(count)
    }

    func failure(_ error: ServiceError, during what: String) -> OperationError {
        if case .storage(let reason) = error {
            options.logger.error("store failed", metadata: ["during": "\(what)", "reason": "\(reason)"])
        }
        return OperationError(.service(error))
    }
}
