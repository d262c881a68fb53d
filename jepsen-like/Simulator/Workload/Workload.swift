import Raft
import SimulationCheckers

/// Drives the clients of one run and records their history.
///
/// Each request is retried with the same session and sequence number until it is answered, without limit. A request
/// that may have taken effect is never recorded as failed. Clients never inspect a node's internal state.
public final class Workload: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    /// Counts of the clients' attempts and their results.
    public struct Statistics: Sendable, Equatable {
        public var answered = 0
        public var attempts = 0
        public var refusals = 0
        public var unknown = 0
        public var expired = 0
        public var leftOpen = 0
        public var reads = 0
        public var repeated = 0
        public var repeatedAnswered = 0
        public var late = 0
        public init() {}
    }

    public let options: WorkloadOptions
    public private(set) var history = History()
    public private(set) var statistics = Statistics()
    /// Violations that clients detect directly: a duplicate request with a different response, or an undecodable
    /// outcome.
    public private(set) var violations: [String] = []
    private(set) var refused: Set<LogChecker.Refused> = []
    private unowned let cluster: any WorkloadCluster
    private var clients: [VirtualClient] = []
    private var keys: KeySpace
    private var random: SplitMix64
    private var begun = 0
    private var quietUntilNanoseconds: UInt64 = 0
    private static let violationsMax = 20

    public init(seed: UInt64, options: WorkloadOptions, cluster: any WorkloadCluster) {
        self.options = options
        self.cluster = cluster
        random = SplitMix64(seed: seed ^ 0x636c_6965_6e74_7321)
        keys = KeySpace(
            slots: options.limits.slots, operationsPerKeyMax: options.operationsPerKeyMax, random: &random)
        let nodes = cluster.workloadNodes
        for number in 0..<options.clients {
            // The first client always writes.
            let isReader = random.chance(perThousand: options.readersPerThousand) && number > 0
            let isPinned = random.chance(perThousand: options.pinnedPerThousand) || isReader
            let node = isPinned ? nodes[number % nodes.count] : nil
            clients.append(VirtualClient(number: UInt32(number), pinned: node, isReader: isReader))
        }
    }

    /// Whether all requests have been answered and every client has completed its final read of all keys.
    public var isFinished: Bool { clients.allSatisfy(\.isFinished) }

    /// Descriptions of the operations still in flight, for failure reports.
    public var waiting: [String] {
        clients.compactMap { client in client.current.map { history.operations[$0.operation].description } }
    }

    public func start() {
        for client in clients.indices { scheduleNext(client) }
    }

    // MARK: Sending requests

    private func scheduleNext(_ client: Int) {
        var delay = clients[client].pause(options, &random)
        // Occasionally pause all clients, because some bugs appear only on an idle leader.
        if random.next(below: 300) == 0 {
            quietUntilNanoseconds = cluster.nowNanoseconds + random.between(500_000_000, 5_000_000_000)
        }
        if cluster.nowNanoseconds + delay < quietUntilNanoseconds {
            delay += quietUntilNanoseconds - cluster.nowNanoseconds
        }
        cluster.schedule(afterNanoseconds: delay) { [self] in begin(client) }
    }

    private func begin(_ client: Int) {
        let intent: VirtualClient.Intent
        if clients[client].isReader, shouldKeepReading(client) {
            clients[client].readCount += 1
            intent = clients[client].next(options, &keys, &random)
        } else if begun < options.requests, !clients[client].isReader {
            intent = clients[client].next(options, &keys, &random)
            if case .request(let request) = intent, request.action == .open {} else { begun += 1 }
        } else {
            var left = clients[client].finalKeys ?? keys.live.map(\.key)
            guard let key = left.popLast() else {
                clients[client].isFinished = true
                return
            }
            clients[client].finalKeys = left
            intent = .read(key: key, .linearizable)
        }
        begin(client, intent)
    }

    private func shouldKeepReading(_ client: Int) -> Bool {
        clients[client].readCount < options.requests
            && !clients.allSatisfy { $0.isReader || $0.isFinished || $0.finalKeys != nil }
    }

    private func begin(_ client: Int, _ intent: VirtualClient.Intent) {
        let number = clients[client].number
        let node = node(for: client)
        let operation: Operation
        switch intent {
        case .request(let request):
            operation = Operation(
                client: number, sequence: request.sequence, action: request.action, key: request.key,
                value: request.value, expected: request.expected, node: node.rawValue)
        case .read(let key, let consistency):
            operation = Operation(
                client: number, action: .read, key: key, consistency: consistency, node: node.rawValue)
        }
        let index = history.invoke(operation, atNanoseconds: cluster.nowNanoseconds)
        clients[client].current = VirtualClient.PendingOperation(intent: intent, operation: index)
        send(client, on: node)
    }

    private func node(for client: Int) -> NodeID {
        let nodes = cluster.workloadNodes
        if let pinned = clients[client].pinned {
            if nodes.contains(pinned) { return pinned }
            clients[client].pinned = nodes[random.next(below: nodes.count)]
        }
        return clients[client].pinned ?? nodes[random.next(below: nodes.count)]
    }

    /// Sends the next attempt of the client's pending operation.
    private func send(_ client: Int, on node: NodeID) {
        guard var current = clients[client].current else { return }
        current.attempt += 1
        clients[client].current = current
        let (operation, attempt, intent) = (current.operation, current.attempt, current.intent)
        statistics.attempts += 1
        cluster.schedule(afterNanoseconds: options.timeoutNanoseconds + 100_000_000) { [self] in
            guard isCurrentAttempt(client, operation, attempt) else { return }
            switch intent {
            case .request(let request): handleResponse(client, operation, attempt, request, .unknown)
            case .read: handleResponse(client, operation, attempt, .timedOut)
            }
        }
        switch intent {
        case .request(var request):
            request.attempt = attempt
            request.loggedAtNanoseconds = cluster.wallNanoseconds(on: node)
            let sent = request
            cluster.propose(command(sent, on: node), on: node, timeoutNanoseconds: options.timeoutNanoseconds) {
                [self] result in
                handleResponse(client, operation, attempt, sent, result)
            }
        case .read(let key, let consistency):
            cluster.read(key, on: node, consistency: consistency, timeoutNanoseconds: options.timeoutNanoseconds) {
                [self] result in
                handleResponse(client, operation, attempt, result)
            }
        }
    }

    private func command(_ request: Request, on node: NodeID) -> [UInt8] {
        let padding = options.paddingBytesMax == 0 ? 0 : random.next(below: options.paddingBytesMax + 1)
        let level = cluster.featureLevel(on: node)
        return RegisterCommand.encode(request, paddingBytes: padding, featureLevel: level)
    }

    private func isCurrentAttempt(_ client: Int, _ operation: Int, _ attempt: UInt32) -> Bool {
        guard let current = clients[client].current else { return false }
        return current.operation == operation && current.attempt == attempt
    }

    private func scheduleRetry(_ client: Int, mayHaveHappened: Bool) {
        guard var current = clients[client].current else { return }
        current.failures += 1
        if mayHaveHappened { current.mayHaveHappened = true }
        // No attempt is current during the backoff, so any response that still arrives counts as late.
        current.attempt += 1
        clients[client].current = current
        let (operation, attempt, intent) = (current.operation, current.attempt, current.intent)
        let longest = min(UInt64(10_000_000) << UInt64(min(current.failures, 6)), 500_000_000)
        cluster.schedule(afterNanoseconds: random.between(longest / 4, longest)) { [self] in
            guard isCurrentAttempt(client, operation, attempt) else { return }
            let node = node(for: client)
            if case .read(let key, let consistency) = intent {
                let read = Operation(
                    client: clients[client].number, action: .read, key: key, consistency: consistency,
                    node: node.rawValue)
                clients[client].current?.operation = history.invoke(read, atNanoseconds: cluster.nowNanoseconds)
            }
            send(client, on: node)
        }
    }

    // MARK: Handling responses

    private func handleResponse(
        _ client: Int, _ operation: Int, _ attempt: UInt32, _ sent: Request, _ result: ProposalResult
    ) {
        // A refusal guarantees that the attempt is never applied, so it is recorded even if it arrives late.
        if case .refused = result { record(refused: sent) }
        guard isCurrentAttempt(client, operation, attempt), let current = clients[client].current else {
            statistics.late += 1
            return
        }
        switch result {
        case .applied(let index, let bytes):
            guard let outcome = RegisterCommand.decodeOutcome(bytes), outcome.status != .malformed,
                outcome.index <= index.rawValue
            else { return report("client \(sent.client) #\(sent.sequence): \(bytes) is no outcome at \(index)") }
            decided(client, current, sent, outcome)
        case .refused:
            statistics.refusals += 1
            scheduleRetry(client, mayHaveHappened: false)
        case .unknown:
            statistics.unknown += 1
            scheduleRetry(client, mayHaveHappened: true)
        }
    }

    private func decided(_ client: Int, _ current: VirtualClient.PendingOperation, _ sent: Request, _ outcome: Outcome)
    {
        let now = cluster.nowNanoseconds
        clients[client].current = nil
        if outcome.status == .expired {
            statistics.expired += 1
            clients[client].lostSession()
            if current.mayHaveHappened {
                statistics.leftOpen += 1
                keys.recordOpenOperation(sent.key)
            } else {
                history.fail(current.operation, atNanoseconds: now)
            }
        } else {
            statistics.answered += 1
            history.succeed(
                current.operation, atNanoseconds: now, status: outcome.status, index: outcome.index,
                result: outcome.value)
            clients[client].decided(sent, outcome)
            if outcome.status == .done, sent.action != .append { keys.recordValue(sent.value, at: sent.key) }
            if outcome.status == .mismatch { keys.recordValue(outcome.value, at: sent.key) }
        }
        if random.chance(perThousand: options.duplicatesPerThousand) { scheduleDuplicate(client) }
        scheduleNext(client)
    }

    private func handleResponse(_ client: Int, _ operation: Int, _ attempt: UInt32, _ result: WorkloadRead) {
        guard isCurrentAttempt(client, operation, attempt), let current = clients[client].current,
            case .read(let key, let consistency) = current.intent
        else {
            statistics.late += 1
            return
        }
        let now = cluster.nowNanoseconds
        guard case .ready(let reading, let age) = result else {
            // A failed read has no effect. The retry is recorded as a new operation with its own start time.
            statistics.refusals += 1
            history.fail(operation, atNanoseconds: now)
            return scheduleRetry(client, mayHaveHappened: false)
        }
        statistics.answered += 1
        statistics.reads += 1
        clients[client].current = nil
        history.succeed(
            operation, atNanoseconds: now, status: reading.isRetired ? .retired : .done,
            index: reading.applied.index.rawValue, result: reading.value, list: reading.list, ageNanoseconds: age)
        if consistency != .stale, !reading.isRetired { keys.recordValue(reading.value, at: key) }
        scheduleNext(client)
    }

    // MARK: Duplicate requests

    private func scheduleDuplicate(_ client: Int) {
        let isLong = random.next(below: 4) == 0
        let delay = random.between(1, isLong ? 30_000_000_000 : 500_000_000)
        cluster.schedule(afterNanoseconds: delay) { [self] in
            guard !isFinished, let old = clients[client].nextDuplicate(&random) else { return }
            statistics.repeated += 1
            let nodes = cluster.workloadNodes
            let node = nodes[random.next(below: nodes.count)]
            var request = old.request
            request.loggedAtNanoseconds = cluster.wallNanoseconds(on: node)
            let sent = request
            cluster.propose(command(sent, on: node), on: node, timeoutNanoseconds: options.timeoutNanoseconds) {
                [self] result in
                handleDuplicateResponse(sent, first: old.outcome, result)
            }
        }
    }

    private func handleDuplicateResponse(_ sent: Request, first: Outcome, _ result: ProposalResult) {
        switch result {
        case .refused: record(refused: sent)
        case .unknown: break
        case .applied(let index, let bytes):
            statistics.repeatedAnswered += 1
            guard let outcome = RegisterCommand.decodeOutcome(bytes) else {
                return report("client \(sent.client) #\(sent.sequence): \(bytes) is no outcome at \(index)")
            }
            guard outcome.status != .expired, outcome != first else { return }
            report(
                "exactly once: client \(sent.client) #\(sent.sequence) \(sent.action) of key \(sent.key) was answered "
                    + "\(first) first and \(outcome) when repeated at index \(index)")
        }
    }

    private func record(refused request: Request) {
        refused.insert(
            LogChecker.Refused(client: request.client, sequence: request.sequence, attempt: request.attempt))
    }

    private func report(_ text: String) {
        if violations.count < Self.violationsMax { violations.append(text) }
    }
}
