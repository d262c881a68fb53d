import Raft
import RaftTCP
import Service
import StateMachine

/// Joins log and store: the one place where a command of the store becomes a proposal of consensus.
///
/// This `MemoryService` answers a write only after this node has applied it. It retries only what was refused before
/// any append, because a write whose outcome is unknown could take effect twice (catalogue bug 70).
final class MemoryCluster: MemoryService {
    private let node: RaftNode
    private let store: MemoryStore
    private let readers: ReadScheduler
    private let touches: TouchQueue
    let facts: NodeFacts
    private let stateAge = StateAge()

    /// A pause between two tries of something that was refused because no leader was known.
    private static let retryNanoseconds: UInt64 = 20_000_000
    /// How long a request waits for an election before it is answered 503.
    private static let leaderWaitNanoseconds: UInt64 = 3_000_000_000
    /// How long a stale read with a bound waits for a majority; it asked for speed.
    private static let staleWaitNanoseconds: UInt64 = 1_000_000_000

    init(node: RaftNode, store: MemoryStore, readers: ReadScheduler, facts: NodeFacts) {
        self.node = node
        self.store = store
        self.readers = readers
        self.facts = facts
        self.touches = TouchQueue(clock: facts.clock) { [node] command, done in
            node.propose(command, timeoutNanoseconds: 2_000_000_000) { _ in done() }
        }
    }

    func submit(
        _ envelope: CommandEnvelope, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> Committed {
        try requireMembership()
        let deadline = deadline(timeoutMilliseconds)
        let level = envelope.terms == nil ? envelope.command.featureLevel : envelope.featureLevel
        try await waitForLevel(level, until: deadline)
        var envelope = envelope
        // Below that level it decides nothing, so that an older member need not read it.
        if store.featureLevel() < FeatureLevel.changes { envelope.caller = nil }
        // What every node will have to decode is decoded here first: an entry that does not decode stops them all.
        let command = CommandCodec.encode(envelope)
        do throws(CodecError) { _ = try CommandCodec.decode(command) } catch { throw .invalid(reason: "\(error)") }
        guard command.count <= facts.commandBytesMax else {
            throw .tooLarge(bytes: command.count, bytesMax: facts.commandBytesMax)
        }
        let giveUp = min(deadline, facts.clock.monotonicNanoseconds() + Self.leaderWaitNanoseconds)
        while true {
            let now = facts.clock.monotonicNanoseconds()
            let remaining = deadline > now ? deadline - now : 0
            let result = await propose(command, timeoutNanoseconds: remaining)
            switch result {
            case .applied(let index, let outcome):
                return Committed(outcome: try decode(outcome), index: index.rawValue)
            case .unknown:
                throw .outcomeUnknown(reason: "not seen committed within \(timeoutMilliseconds) ms")
            case .refused(.overloaded):
                throw .overloaded(reason: "too many writes are waiting for the log")
            case .refused(.tooLarge):
                throw .tooLarge(bytes: command.count, bytesMax: facts.commandBytesMax)
            case .refused(.stopping):
                throw .unavailable(reason: "this node is stopping")
            case .refused(.diskFull):
                throw .overloaded(reason: withoutRoom())
            case .refused(.changeUnderWay), .refused(.invalidChange), .refused(.notCaughtUp),
                .refused(.quorumUnreachable), .refused(.leasesOff):
                throw .unavailable(reason: "the cluster refused the write with a reason that is not one of writes")
            case .refused(.noLeader), .refused(.notLeader), .refused(.transferring):
                // In a cancelled task no pause takes any time: trying on would only spin.
                guard facts.clock.monotonicNanoseconds() + Self.retryNanoseconds < giveUp, !Task.isCancelled else {
                    throw .unavailable(reason: withoutLeader())
                }
                await pause()
            }
        }
    }

    private func withoutRoom() -> String {
        let here = node.gauges.current.storage.map { " (this node's: \($0.words))" } ?? ""
        return "too many disks are nearly full, the leader's or others: no new writes until there is room" + here
    }

    /// A read also waits for entries, and a node without room takes or applies none.
    private func unconfirmed(within milliseconds: Int) -> String {
        let status = node.status
        let late = "the read was not served within \(milliseconds) ms"
        let isBehind = (status.role == .follower && status.leader != nil) || status.applied < status.commit
        if isBehind, let room = node.gauges.current.storage, room.isLow {
            return "\(late): this node cannot catch up while its disk is nearly full (\(room.words)); ask another"
        }
        if status.commit < status.lastTermStart,
            let full = status.peers.first(where: { $0.storageIsLow && !$0.isLearner && $0.match < status.lastTermStart }
            )
        {
            return "\(late): no majority has caught up with this leader, and the disk of node \(full.peer.rawValue) "
                + "is nearly full"
        }
        return "no majority confirmed the read within \(milliseconds) ms"
    }

    func featureLevel() -> UInt16 { store.featureLevel() }

    private func vectorReport(of model: String?) -> VectorReport? {
        store.hasVectors(of: model) ? store.vectorReport(of: model) : nil
    }

    func keyRing() -> KeyRing { store.keyRing() }
    func recentDigests() -> [RecentDigests.Entry] { store.recentDigests() }

    /// A cluster reaches the level of its builds some heartbeats after it was founded or upgraded.
    private func waitForLevel(_ level: UInt16, until deadline: UInt64) async throws(ServiceError) {
        let giveUp = min(deadline, facts.clock.monotonicNanoseconds() + Self.leaderWaitNanoseconds)
        while store.featureLevel() < level {
            guard facts.clock.monotonicNanoseconds() + Self.retryNanoseconds < giveUp, !Task.isCancelled else {
                if node.status.leader == nil { throw .unavailable(reason: withoutLeader()) }
                throw .unavailable(
                    reason:
                        "not all members of the cluster run a build of feature level \(level) yet, or "
                        + "one has not been heard since; nothing was written")
            }
            await pause()
        }
    }

    func enqueueTouch(ids: [String], by recaller: Recaller) { touches.add(ids, by: recaller) }

    func readBarrier(
        _ consistency: Consistency, timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        try requireMembership()
        switch consistency {
        case .stale(let ageMilliseconds):
            return try await stale(ageMillisecondsMax: ageMilliseconds, timeoutMilliseconds)
        case .lease:
            return try await confirmed(isLease: true, timeoutMilliseconds)
        case .linearizable:
            return try await confirmed(isLease: false, timeoutMilliseconds)
        }
    }

    /// Without a bound: at once, whatever this node has; a look at a majority is begun for the next one when the last is
    /// long ago. With a bound: one look at a majority when the last is too long ago.
    private func stale(
        ageMillisecondsMax bound: UInt64?, _ timeoutMilliseconds: Int
    ) async throws(ServiceError) -> ReadStamp {
        let age = stateAge.age(nowNanoseconds: facts.clock.monotonicNanoseconds())
        guard let bound else {
            if stateAge.shouldRefresh(nowNanoseconds: facts.clock.monotonicNanoseconds()) { refresh() }
            return ReadStamp(appliedIndex: store.applied().index, ageMilliseconds: age)
        }
        if let age, age <= bound { return ReadStamp(appliedIndex: store.applied().index, ageMilliseconds: age) }
        let begun = facts.clock.monotonicNanoseconds()
        let timeout = UInt64(max(0, timeoutMilliseconds)) * 1_000_000
        let result = await barrier(isLease: false, timeoutNanoseconds: min(timeout, Self.staleWaitNanoseconds))
        let now = facts.clock.monotonicNanoseconds()
        if case .ready = result { stateAge.confirmed(asOfNanoseconds: begun) }
        let found = stateAge.age(nowNanoseconds: now)
        guard let found, found <= bound else { throw .tooStale(ageMilliseconds: found, ageMillisecondsMax: bound) }
        return ReadStamp(appliedIndex: store.applied().index, ageMilliseconds: found)
    }

    private func refresh() {
        let begun = facts.clock.monotonicNanoseconds()
        node.readBarrier(timeoutNanoseconds: Self.staleWaitNanoseconds) { [stateAge] result in
            if case .ready = result {
                stateAge.confirmed(asOfNanoseconds: begun)
            } else {
                stateAge.refreshFailed()
            }
        }
    }

    private func confirmed(isLease: Bool, _ timeoutMilliseconds: Int) async throws(ServiceError) -> ReadStamp {
        let deadline = deadline(timeoutMilliseconds)
        let giveUp = min(deadline, facts.clock.monotonicNanoseconds() + Self.leaderWaitNanoseconds)
        while true {
            let now = facts.clock.monotonicNanoseconds()
            let result = await barrier(isLease: isLease, timeoutNanoseconds: deadline > now ? deadline - now : 0)
            switch result {
            case .ready(let applied):
                stateAge.confirmed(asOfNanoseconds: now)
                return ReadStamp(appliedIndex: applied.rawValue, ageMilliseconds: 0)
            case .timedOut:
                throw .unavailable(reason: unconfirmed(within: timeoutMilliseconds))
            case .refused(.overloaded):
                throw .overloaded(reason: "too many reads are waiting")
            case .refused(.stopping):
                throw .unavailable(reason: "this node is stopping")
            case .refused:
                // In a cancelled task no pause takes any time: trying on would only spin.
                guard facts.clock.monotonicNanoseconds() + Self.retryNanoseconds < giveUp, !Task.isCancelled else {
                    throw .unavailable(reason: withoutLeader())
                }
                await pause()
            }
        }
    }

    func read<Result: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        try await read(ReadTurn(), in: nil, body)
    }

    func read<Result: Sendable>(
        _ turn: ReadTurn, in pinned: PinnedRead?, _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Result
    ) async throws(ServiceError) -> Result {
        do {
            return try await readers.run(turn) { [store] interruption in
                if let pinned { return try pinned.read(until: interruption, body) }
                return try store.read(until: interruption, body)
            }
        } catch let refusal as ServiceError {
            throw refusal
        } catch {
            throw failure(ofRead: error)
        }
    }

    func readIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        do throws(StoreError) { return try store.readIfIdle(body) } catch { throw failure(ofRead: error) }
    }

    func readHintIfIdle<Result: Sendable>(
        _ body: @Sendable (StoreReader) throws(StoreError) -> Result
    ) throws(ServiceError) -> Result? {
        do throws(StoreError) { return try store.readHintIfIdle(body) } catch { throw failure(ofRead: error) }
    }

    private func failure(ofRead error: any Error) -> ServiceError {
        guard let error = error as? StoreError else { return .storage("\(error)") }
        // The others have what this disk has lost; answering from what is left would be guessing.
        if error.isDamage {
            facts.ending.stopAtOnce("the database is damaged: \(error). mneme recover --from-peers rebuilds this node")
        }
        guard error.isWantOfRoom else { return .storage("\(error)") }
        return .unavailable(
            reason: "this node's disk has no room for its newest writes, which a read must see; ask another")
    }

    // MARK: pieces

    /// The others do not listen to a node that was removed: a request would only wait here.
    private func requireMembership() throws(ServiceError) {
        guard !facts.ending.isRemoved else {
            throw .unavailable(reason: "this node was removed from the cluster and is stopping; ask another")
        }
    }

    private func propose(_ command: [UInt8], timeoutNanoseconds: UInt64) async -> ProposalResult {
        await withCheckedContinuation { continuation in
            node.propose(command, timeoutNanoseconds: timeoutNanoseconds) { continuation.resume(returning: $0) }
        }
    }

    private func barrier(isLease: Bool, timeoutNanoseconds: UInt64) async -> ReadResult {
        await withCheckedContinuation { continuation in
            if isLease {
                node.leaseRead(timeoutNanoseconds: timeoutNanoseconds) { continuation.resume(returning: $0) }
            } else {
                node.readBarrier(timeoutNanoseconds: timeoutNanoseconds) { continuation.resume(returning: $0) }
            }
        }
    }

    private func decode(_ outcome: [UInt8]) throws(ServiceError) -> Outcome {
        do throws(CodecError) { return try OutcomeCodec.decode(outcome) } catch {
            throw .storage("the outcome of an applied command does not decode: \(error)")
        }
    }

    private func deadline(_ timeoutMilliseconds: Int) -> UInt64 {
        facts.clock.monotonicNanoseconds() + UInt64(max(timeoutMilliseconds, 0)) * 1_000_000
    }

    /// A cancelled sleep only shortens the pause; the loops above end by their own deadline.
    private func pause() async {
        do { try await Task.sleep(nanoseconds: Self.retryNanoseconds) } catch { return }
    }

    private func withoutLeader() -> String {
        let status = node.status
        if status.role == .leader { return "this node leads but has lost contact with a majority" }
        let configuration = status.configuration
        guard !configuration.isNone else {
            return "node \(facts.nodeID) has not heard from the leader of its cluster yet; it was started to join one"
        }
        // Until the log names the directories of a majority, an election needs every vote.
        guard configuration.hasQuorum(of: { configuration.member($0)?.incarnation != 0 }) else {
            let founders = configuration.members.map { "\($0.id.rawValue)=\($0.address)" }.joined(separator: ", ")
            return "no leader is known yet: a new cluster starts once all its founders run and reach each other, "
                + "a majority is not enough. The founders are \(founders)"
        }
        let voters = configuration.voters.count
        return "no leader is known in term \(status.term.rawValue): node \(facts.nodeID) of \(voters) is "
            + "\(status.role.rawValue) and needs \(voters / 2 + 1) nodes that reach each other"
    }

    // MARK: status

    func status() async -> NodeStatus {
        // In this order: what is applied was committed before, so the later look at the core cannot seem to be behind it.
        let applied = store.applied()
        let core = await withCheckedContinuation { continuation in
            node.currentStatus { continuation.resume(returning: $0) }
        }
        let view = MembershipFacts(core, tickMilliseconds: facts.tickMilliseconds).view(
            clusterName: facts.clusterName, nodeID: facts.nodeID)
        let own = NodeID(facts.nodeID)
        let ownRole = view.member(facts.nodeID)?.role.rawValue
        var status = NodeStatus(
            nodeID: facts.nodeID, clusterID: facts.clusterName, role: core.role.rawValue, term: core.term.rawValue,
            leaderID: core.leader?.rawValue, commitIndex: core.commit.rawValue, appliedIndex: applied.index,
            lastIndex: core.lastIndex.rawValue, firstIndex: core.base.index.rawValue + 1,
            digest: hexadecimal(applied.digest), logBytes: node.gauges.current.logBytes,
            uptimeMilliseconds: (facts.clock.monotonicNanoseconds() - facts.startedNanoseconds) / 1_000_000,
            membership: ownRole ?? (core.configuration.wasRemoved(own) ? "removed" : "unknown"), members: view.members)
        status.clusterIdentity = view.identity
        status.storage = await facts.storage.report(node.gauges)
        status.transport = await facts.certificates.report(facts.transport)
        status.leaders = facts.leaders.report(leaderID: status.leaderID, digests: store.recentDigests())
        status.models = store.modelStanding()
        status.vectors = vectorReport(of: status.models.current)
        status.nextVectors = status.models.next.flatMap(vectorReport(of:))
        status.clock = NodeStatus.Clock(
            errorMilliseconds: facts.clock.errorNanoseconds / 1_000_000,
            agreedSecondsAgo: facts.clock.agreementAgeNanoseconds.map { $0 / 1_000_000_000 },
            isDisputed: store.agreedTime().isDisputed)
        return status
    }

    func metricsText() async -> String {
        let storage = await facts.storage.report(node.gauges)
        let tls = await facts.certificates.metricsText(facts.transport)
        return ClusterMetrics.text(
            core: node.status, applied: store.applied(), gauges: node.gauges.current,
            vectors: vectorReport(of: store.modelStanding().current), nodeID: facts.nodeID)
            + ClusterMetrics.text(storage, problems: node.gauges.problems.current, nodeID: facts.nodeID)
            + NodeOutput.metricsText(nodeID: facts.nodeID) + tls
            + HealthMetrics.text(await status(), featureLevel: node.featureLevel, logSyncs: facts.logSyncs.current)
    }
}

/// What a node knows about itself besides consensus; fixed while it runs.
struct NodeFacts: Sendable {
    var nodeID: UInt64
    var clusterName: String
    var tickMilliseconds: UInt64
    var commandBytesMax: Int
    var startedNanoseconds: UInt64
    var clock: ClusterClock
    /// Tells when the cluster has no place for this node any more.
    var ending: EndSignal
    var storage: NodeStorage
    var certificates: CertificateKeeper
    var transport: TCPTransport
    var leaders: LeaderWatch
    var logSyncs: SyncTimes
}
