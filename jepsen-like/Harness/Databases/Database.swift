// What the harness needs of a database to run and to judge it.
//
// An implementation must never claim more about an outcome than the database did.

import Client
import JSON

/// A request to a store of registers and sets: the part that every database here has.
public enum StoreOperation: Sendable {
    case read(String)
    /// A read that rests on the leader's lease, and is to be as good as any other.
    case readLeased(String)
    case write(String, JSONValue, Condition)
    /// Adds an element to a set.
    case add(String, to: String)
    /// All elements of a set, in any order.
    case elements(of: String)

    public enum Condition: Hashable, Sendable {
        case always
        /// Only if nobody wrote it before.
        case absent
        /// Only if this is its present version.
        case version(UInt64)
    }
}

/// How a request ended, as far as its client can know.
public enum Answer: Sendable {
    /// - Parameters:
    ///   - value: what was read; `null` for a register that nobody wrote.
    ///   - version: of the row, for conditional writes.
    ///   - index: where in the log it was decided, as the node says.
    case ok(JSONValue, version: UInt64?, index: UInt64?)
    /// The condition did not hold; nothing was changed.
    case mismatch
    /// It certainly did not and will not happen.
    case failed(String)
    /// It may have happened, or may happen still.
    case unknown(String)
}

/// A node's own account, for the report and to find the leader.
public struct Standing: Hashable, Sendable {
    public var node: String
    public var isLeader: Bool
    public var role: String
    public var term: UInt64
    public var committed: UInt64
    public var applied: UInt64
    /// Equal on any two nodes with equal `applied`; nil where the database has none.
    public var digest: String?
}

public protocol Database: Sendable {
    var name: String { get }
    /// Those that found the cluster first, then those that may join.
    var nodes: [NodeProcess] { get }
    var founderCount: Int { get }
    /// Set when messages between the nodes can be disturbed.
    var proxy: FaultProxy? { get }

    func endpoint(of place: Int) -> Endpoint
    func dataDirectory(of place: Int) -> String
    /// Starts the node, or starts it again.
    func start(_ place: Int) async throws(HarnessError)
    func standing(of place: Int) async -> Standing?
    func perform(_ operation: StoreOperation, on connection: NodeConnection) async -> Answer
}

extension Database {
    public func name(of place: Int) -> String { nodes[place].name }

    /// Ends the nodes and everything around them.
    public func stop() async {
        for node in nodes { node.killAtOnce() }
        // Whoever does not die of signal 9 within ten seconds is left to the guardian.
        for node in nodes { _ = try? await node.kill() }
        await proxy?.stop()
    }

    /// The place of the node that claims to lead in the highest term.
    public func leader() async -> Int? {
        let found = await standings()
        return found.indices.filter { found[$0]?.isLeader == true }
            .max { (found[$0]?.term ?? 0) < (found[$1]?.term ?? 0) }
    }

    /// Of every node at the same time; nil where none answers.
    public func standings() async -> [Standing?] {
        await withTaskGroup(of: (Int, Standing?).self) { group in
            for place in nodes.indices { group.addTask { (place, await standing(of: place)) } }
            var found = [Standing?](repeating: nil, count: nodes.count)
            for await (place, standing) in group { found[place] = standing }
            return found
        }
    }

    /// Waits until these nodes answer, one leads, and all have applied what it had committed.
    public func settled(_ places: [Int], within limit: Duration) async throws(HarnessError) {
        let deadline = ContinuousClock.now + limit
        var target: UInt64?
        while true {
            let found = await standings()
            let wanted = places.map { found[$0] }
            if let leading = wanted.compactMap(\.self).filter(\.isLeader).max(by: { $0.term < $1.term }) {
                let goal = target ?? leading.committed
                target = goal
                if wanted.allSatisfy({ ($0?.applied ?? 0) >= goal }) { return }
            }
            for place in places {
                // It will not come back by itself, and its last words say more than a time limit.
                if let end = nodes[place].unexpectedEnds.last, !nodes[place].isRunning {
                    throw HarnessError("\(end)\(NodeLogs.tail(nodes[place].logPath))", isFinding: true)
                }
            }
            guard ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                let seen = zip(places, wanted).map { place, standing in
                    standing.map { "\($0.node) \($0.role) term \($0.term) applied \($0.applied)/\($0.committed)" }
                        ?? "\(name(of: place)) does not answer"
                }
                let logs = places.map { "\n\(name(of: $0)):" + NodeLogs.tail(nodes[$0].logPath) }.joined()
                throw HarnessError(
                    "the cluster did not settle within \(limit): \(seen.joined(separator: "; "))\(logs)",
                    isFinding: true)
            }
        }
    }
}
