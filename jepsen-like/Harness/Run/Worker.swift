import Client
import HistoryCheckers
import JSON
import Randomness
import Synchronization

/// One client. It performs one operation at a time, and records each invocation and completion in the history.
///
/// After an operation with an unknown outcome the client takes a new process number, because that operation may still
/// be in flight. It never retries implicitly.
public struct Worker: Sendable {
    /// The index of the node that got the last attempt of the current operation, if that was retried.
    final class RetryTarget: Sendable {
        let nodeIndex = Mutex<Int?>(nil)
    }

    /// Above every number that an ordinary client reaches. Each rival has ten numbers from here on.
    private static let firstRivalProcess = 1_000_000

    public let bed: TestBed
    public let number: Int
    public private(set) var process: Int
    /// The index of the node that this client uses. A roaming client picks a random node for each operation instead.
    public private(set) var home: Int
    public private(set) var roams: Bool
    public var rng: SplitMix64
    private var workerCount: Int
    private var connections: [NodeConnection]
    /// Whether the client makes the final reads of its node.
    private(set) var isFinishing = false
    /// Whether its node did not respond to a final read in time, so that the rest were left out.
    var hasGivenUp = false
    /// An operation runs on a copy of the client, so they share this.
    let retryTarget = RetryTarget()

    /// - Parameters:
    ///   - count: The total number of clients, which keeps their process numbers distinct.
    ///   - roams: Whether the client picks a random node for each operation.
    public init(bed: TestBed, number: Int, of count: Int, roams: Bool) {
        self.bed = bed
        self.number = number
        self.roams = roams
        process = bed.sabotage == .sharedProcess ? 0 : number
        workerCount = count
        home = number % bed.database.initialMemberCount
        connections = bed.access.endpoints.indices.map(bed.access.connection)
        rng = SplitMix64(seed: bed.seed, stream: "worker \(number)")
    }

    /// Performs an operation on a node, and records its invocation and completion.
    /// - Parameters:
    ///   - input: The value recorded with the invocation.
    ///   - nodeIndex: The node to use, or nil to let the client choose.
    ///   - summarize: Converts a successful result to the value that is recorded. By default it is recorded unchanged.
    @discardableResult
    public mutating func perform(
        _ function: String, key: String? = nil, _ input: JSONValue = .null, at nodeIndex: Int? = nil,
        summarize: (JSONValue) -> JSONValue = { $0 }, _ action: (NodeConnection) async -> OperationResult
    ) async -> OperationResult {
        let nodeIndex = nodeIndex ?? nextNode()
        let connection = connection(to: nodeIndex)
        return await perform(function, key: key, input, named: bed.database.name(of: nodeIndex), summarize: summarize) {
            await action(connection)
        }
    }

    /// Performs and records an operation whose target need not be a node of the cluster.
    /// - Parameter node: The target's name in the history.
    @discardableResult
    mutating func perform(
        _ function: String, key: String? = nil, _ input: JSONValue = .null, named node: String,
        summarize: (JSONValue) -> JSONValue = { $0 }, _ action: () async -> OperationResult
    ) async -> OperationResult {
        var event = Event(
            process: process, nanoseconds: 0, kind: .invoke, function: function, key: key, value: input, node: node)
        if bed.sabotage != .lateInvocations { bed.recorder.record(event) }
        let invoked = bed.recorder.nanoseconds
        let result = await action()
        if bed.sabotage == .lateInvocations { bed.recorder.record(event) }
        event.value = .null
        if let last = retryTarget.nodeIndex.withLock({ $0.take() }) { event.node = bed.database.name(of: last) }
        switch result {
        case .ok(let value, _, let index):
            event.kind = .ok
            event.value = summarize(value)
            event.index = index
            if !StatisticsChecker.readFunctions.contains(function) { bed.recordAcknowledgedChange(invoked: invoked) }
        case .mismatch:
            event.kind = .fail
            event.error = "mismatch"
        case .failed(let reason):
            event.kind = .fail
            event.error = reason
        case .unknown(let reason):
            event.kind = bed.sabotage == .unknownAsFailed ? .fail : .info
            event.error = reason
        }
        bed.recorder.record(event)
        if event.kind == .info { process += workerCount }
        return result
    }

    /// Returns the index of the node for the next operation: a random one if the client roams, and otherwise `home`.
    public mutating func nextNode() -> Int {
        roams ? Int.random(in: 0..<bed.database.initialMemberCount, using: &rng) : home
    }

    /// Pins the client to this node for the final reads.
    mutating func beginFinalReads(at nodeIndex: Int) {
        home = nodeIndex
        roams = false
        isFinishing = true
    }

    /// Returns a new client on the next node, for operations that race with this client's.
    mutating func rival() -> Worker {
        var rival = self
        rival.process = Self.firstRivalProcess + bed.nextCount(of: "rivals") * 10
        rival.workerCount = 1
        rival.home = (home + 1) % bed.database.initialMemberCount
        rival.rng = SplitMix64(seed: rng.next())
        rival.connections = bed.access.endpoints.indices.map(bed.access.connection)
        return rival
    }

    /// Moves the client to a random new home node.
    public mutating func move() { home = Int.random(in: 0..<bed.database.initialMemberCount, using: &rng) }

    /// Returns this client's connection to a node.
    public func connection(to nodeIndex: Int) -> NodeConnection { connections[nodeIndex] }
}
