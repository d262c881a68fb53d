import Client
import JSON

/// An operation on registers and sets, which every database under test supports.
public enum StoreOperation: Sendable {
    case read(String)
    /// A read served under the leader lease. It must be as linearizable as any other read.
    case readLeased(String)
    case write(String, JSONValue, Condition)
    /// Adds an element to a set.
    case add(String, to: String)
    /// Reads all elements of a set, in any order.
    case elements(of: String)

    /// The precondition of a write.
    public enum Condition: Hashable, Sendable {
        case always
        /// Writes only if the register has never been written.
        case absent
        /// Writes only if the register currently has this version.
        case version(UInt64)
    }
}

/// The outcome of an operation, as far as the client can know it.
public enum OperationResult: Sendable {
    /// The operation succeeded.
    /// - Parameters:
    ///   - value: The value read, or `null` for a register that was never written.
    ///   - version: The row's version, for conditional writes.
    ///   - index: The log index that the node reported for the operation.
    case ok(JSONValue, version: UInt64?, index: UInt64?)
    /// The condition did not hold; nothing was changed.
    case mismatch
    /// The operation definitely did not take effect and never will.
    case failed(String)
    /// The operation may have taken effect, or may still do so.
    case unknown(String)
}

/// The Raft status that a node reports about itself, used for the report and to find the leader.
public struct ReplicaStatus: Hashable, Sendable {
    public var node: String
    public var isLeader: Bool
    public var role: String
    public var term: UInt64
    public var committed: UInt64
    public var applied: UInt64
    /// The state digest, which must be equal on nodes with the same `applied`. Nil if the database has no digest.
    public var digest: String?
}

/// A cluster under test, whose nodes are addressed by their index in `nodes`.
///
/// An implementation must never report an outcome as more certain than the database did.
public protocol Database: Sendable {
    var name: String { get }
    /// The initial members, followed by the nodes that may join later.
    var nodes: [NodeProcess] { get }
    var initialMemberCount: Int { get }
    /// The indices of the nodes of each Raft group. Only a fleet has more than one.
    var shards: [Range<Int>] { get }
    /// The proxy that injects faults into messages between nodes, if the run uses one.
    var proxy: FaultProxy? { get }

    func endpoint(of nodeIndex: Int) -> Endpoint
    func dataDirectory(of nodeIndex: Int) -> String
    /// Starts or restarts the node.
    func start(_ nodeIndex: Int) async throws(HarnessError)
    /// Returns the node's status, or nil if the node does not respond.
    func status(of nodeIndex: Int) async -> ReplicaStatus?
    /// Sends the operation once, without retries.
    func perform(_ operation: StoreOperation, on connection: NodeConnection) async -> OperationResult
}

extension Database {
    public var shards: [Range<Int>] { [nodes.indices] }
    public func name(of nodeIndex: Int) -> String { nodes[nodeIndex].name }

    /// Kills all nodes and stops the proxy.
    public func stop() async {
        for node in nodes { node.killWithoutWaiting() }
        // A process that survives SIGKILL for ten seconds is left to the cleanup guardian.
        for node in nodes { _ = try? await node.kill() }
        await proxy?.stop()
        await (self as? MnemeDatabase)?.shardLinks?.proxy.stop()
    }

    /// Returns the index of the node that claims leadership in the highest term.
    /// - Parameter shard: The nodes to consider, or nil for all.
    public func leader(of shard: Range<Int>? = nil) async -> Int? {
        let found = await statuses()
        return (shard ?? found.indices).filter { found[$0]?.isLeader == true }
            .max { (found[$0]?.term ?? 0) < (found[$1]?.term ?? 0) }
    }

    /// Waits until one of these nodes is the leader, and returns its status. Returns nil after the limit.
    func awaitLeader(among nodeIndices: [Int], within limit: Duration) async -> ReplicaStatus? {
        let deadline = ContinuousClock.now + limit
        repeat {
            let found = await statuses()
            if let leader = nodeIndices.compactMap({ found[$0] }).first(where: \.isLeader) { return leader }
        } while await pause(.milliseconds(50)) && ContinuousClock.now < deadline
        return nil
    }

    /// Waits until a node that is starting responds. Returns false if it exits, or takes over two minutes.
    func awaitResponse(of nodeIndex: Int) async -> Bool {
        let deadline = ContinuousClock.now + .seconds(120)
        while await status(of: nodeIndex) == nil {
            guard nodes[nodeIndex].isRunning, ContinuousClock.now < deadline, await pause(.milliseconds(20)) else {
                return false
            }
        }
        return true
    }

    /// Queries all nodes concurrently. An element is nil if that node does not respond.
    public func statuses() async -> [ReplicaStatus?] {
        await withTaskGroup(of: (Int, ReplicaStatus?).self) { group in
            for nodeIndex in nodes.indices { group.addTask { (nodeIndex, await status(of: nodeIndex)) } }
            var found = [ReplicaStatus?](repeating: nil, count: nodes.count)
            for await (nodeIndex, nodeStatus) in group { found[nodeIndex] = nodeStatus }
            return found
        }
    }

    /// Waits until the initial members of every shard have settled.
    func waitUntilAllSettled(within limit: Duration) async throws(HarnessError) {
        for shard in shards { try await waitUntilSettled(shard.filter { $0 < initialMemberCount }, within: limit) }
    }

    /// Waits until the given nodes respond, one of them is the leader, and all have applied the leader's commit index.
    public func waitUntilSettled(_ nodeIndices: [Int], within limit: Duration) async throws(HarnessError) {
        let deadline = ContinuousClock.now + limit
        var target: UInt64?
        while true {
            let found = await statuses()
            let wanted = nodeIndices.map { found[$0] }
            if let leading = wanted.compactMap(\.self).filter(\.isLeader).max(by: { $0.term < $1.term }) {
                let goal = target ?? leading.committed
                target = goal
                if wanted.allSatisfy({ ($0?.applied ?? 0) >= goal }) { return }
            }
            for nodeIndex in nodeIndices {
                // A node that exited will not restart by itself, and the end of its log is more useful than a timeout.
                if let end = nodes[nodeIndex].unexpectedExits.last, !nodes[nodeIndex].isRunning {
                    throw HarnessError("\(end)\(NodeLogs.tail(nodes[nodeIndex].logPath))", isFinding: true)
                }
            }
            guard ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                let seen = zip(nodeIndices, wanted).map { nodeIndex, status in
                    status.map { "\($0.node) \($0.role) term \($0.term) applied \($0.applied)/\($0.committed)" }
                        ?? "\(name(of: nodeIndex)) does not respond"
                }
                let logs = nodeIndices.map { "\n\(name(of: $0)):" + NodeLogs.tail(nodes[$0].logPath) }.joined()
                throw HarnessError(
                    "the cluster did not settle within \(limit): \(seen.joined(separator: "; "))\(logs)",
                    isFinding: true)
            }
        }
    }
}
