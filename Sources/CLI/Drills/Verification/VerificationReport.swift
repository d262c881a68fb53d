import Client
import ClusterTools

/// The result of checking all nodes against the acknowledged writes.
///
/// A single violation fails the check.
public struct VerificationReport: Hashable, Sendable {
    /// One way in which a node's state contradicts the acknowledged writes, or could not be checked.
    public enum Violation: Hashable, Sendable, CustomStringConvertible {
        /// An acknowledged memory is missing from a node.
        case missing(endpoint: Endpoint, id: String, title: String)
        /// The memory exists, but a field differs from the acknowledged value.
        case different(endpoint: Endpoint, id: String, title: String, field: String)
        /// The memory was written once, but its version changed after the acknowledgement, so the write was applied
        /// again.
        case rewritten(endpoint: Endpoint, id: String, title: String, acknowledged: String, found: String)
        /// More than one row has this title.
        case doubled(endpoint: Endpoint, title: String, rows: Int)
        /// A row exists that no client wrote.
        case unexpected(endpoint: Endpoint, id: String, title: String)
        /// Two acknowledged writes with different titles share one id.
        case sharedID(id: String, titles: [String])
        /// Nodes at the same applied index have different states.
        case digests(appliedIndex: UInt64, digests: [String])
        /// Repeating a write with the same idempotency key gave a different outcome.
        case notIdempotent(title: String, first: String, second: String)
        /// The nodes did not reach the same index in time.
        case notSettled(reason: String)
        /// A node could not be read.
        case unreadable(endpoint: Endpoint, reason: String)

        public var description: String {
            switch self {
            case .missing(let endpoint, let id, let title): "LOST: '\(title)' (\(id)) is not on \(endpoint)"
            case .different(let endpoint, let id, let title, let field):
                "CHANGED: \(field) of '\(title)' (\(id)) on \(endpoint) differs from the acknowledged value"
            case .rewritten(let endpoint, let id, let title, let acknowledged, let found):
                """
                APPLIED AGAIN: '\(title)' (\(id)) on \(endpoint) has version \(found), but the acknowledged version \
                was \(acknowledged)
                """
            case .doubled(let endpoint, let title, let rows): "DOUBLED: '\(title)' has \(rows) rows on \(endpoint)"
            case .unexpected(let endpoint, let id, let title):
                "UNEXPECTED: '\(title)' (\(id)) on \(endpoint) was not written by any client"
            case .sharedID(let id, let titles):
                "SHARED ID: \(id) was acknowledged for \(titles.joined(separator: ", "))"
            case .digests(let index, let digests):
                "DIVERGED: at applied index \(index) the digests are \(digests.joined(separator: ", "))"
            case .notIdempotent(let title, let first, let second):
                """
                NOT IDEMPOTENT: repeating '\(title)' with the same idempotency key returned \(second), but the \
                original request returned \(first)
                """
            case .notSettled(let reason): "NOT SETTLED: \(reason)"
            case .unreadable(let endpoint, let reason): "UNREADABLE: \(endpoint): \(reason)"
            }
        }

        public var isLoss: Bool {
            switch self {
            case .missing, .different: true
            case .rewritten, .doubled, .unexpected, .sharedID, .digests, .notIdempotent, .notSettled, .unreadable: false
            }
        }
        public var isDuplicate: Bool {
            switch self {
            case .rewritten, .doubled, .unexpected, .sharedID, .notIdempotent: true
            case .missing, .different, .digests, .notSettled, .unreadable: false
            }
        }
    }

    /// The applied index, digest and row count of one node.
    public struct NodeFinding: Hashable, Sendable {
        public var endpoint: Endpoint
        public var nodeID: UInt64
        public var appliedIndex: UInt64
        public var digest: String
        /// The number of rows in the namespaces that were written to.
        public var rows: Int
    }

    public var acknowledged: Int
    public var nodes: [NodeFinding] = []
    public var violations: [Violation] = []

    public var passed: Bool { violations.isEmpty }
    public var lost: Int { violations.count { $0.isLoss } }
    public var doubled: Int { violations.count { $0.isDuplicate } }
    public var digestsAgree: Bool {
        nodes.count > 1
            && nodes.allSatisfy {
                $0.digest == nodes[0].digest && $0.appliedIndex == nodes[0].appliedIndex
            }
    }

    /// Formats up to `linesMax` violations, one per line, followed by a count of the rest.
    public func list(linesMax: Int = 20) -> String {
        var lines = violations.prefix(linesMax).map(\.description)
        if violations.count > linesMax { lines.append("… and \(violations.count - linesMax) more") }
        return lines.joined(separator: "\n")
    }
}
