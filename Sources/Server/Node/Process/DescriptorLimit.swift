import Foundation
import MnemeStore

/// Divides the process's file descriptors between clients and the node itself.
///
/// A node must stop if it cannot open a file that it needs, so clients must never exhaust the descriptors for the log,
/// the database and other nodes. A reserve is set aside for those. The process's limit is never lowered.
package enum DescriptorLimit {
    /// Descriptors reserved for log segments, database connections, snapshots, other nodes and event loops.
    static let reserve = 192
    /// The lowest open-file limit with which a node starts.
    package static let limitMin = 2 * reserve

    struct TooLow: Error, CustomStringConvertible {
        var limit: Int
        var description: String {
            "the open file limit is \(limit); a node needs at least \(limitMin) (see ulimit -n)"
        }
    }

    /// Raises the soft limit to the hard one and returns how many connections clients may hold at the same time.
    static func connectionsMax(wanted: Int) throws -> Int {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return 2 * reserve }
        if limit.rlim_cur < limit.rlim_max {
            var raised = limit
            raised.rlim_cur = raised.rlim_max
            // If the limit cannot be raised, the current limit still applies.
            if setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &raised) == 0 { limit = raised }
        }
        let available = Int(clamping: limit.rlim_cur)
        guard available >= limitMin else { throw TooLow(limit: available) }
        return min(wanted, available - reserve - 2 * pinnedReadsMax(connections: available - reserve))
    }

    /// The maximum number of large responses that may each hold a database connection while they are sent. Each such
    /// connection uses two descriptors.
    static func pinnedReadsMax(connections: Int) -> Int { min(StoreOptions().pinnedReadsMax, connections / 16) }
}
