import Logging
import RaftTCP
import Service
import Webhooks

/// A node's identity, settings and shared components outside Raft. The values are fixed while the node runs.
struct NodeContext: Sendable {
    var nodeID: UInt64
    var clusterName: String
    var tickMilliseconds: UInt64
    var commandBytesMax: Int
    var startedNanoseconds: UInt64
    var clock: ClusterClock
    /// Signals that the node must stop, for example because the cluster removed it.
    var stopSignal: StopSignal
    var storage: NodeStorage
    var certificates: CertificateReloader
    var transport: TCPTransport
    var leaders: LeaderMonitor
    var logSyncs: SyncTimes
    var activity: Activity
    var logger: Logger
    var webhooks = WebhookCounters()
}
