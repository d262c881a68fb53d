/// Decides whether this node can exchange messages with a peer, without reporting a brief reconnection.
///
/// An open connection proves little, because a firewall or a proxy may have begun to drop its data. So the peer must
/// also be heard. Time is counted in checks, so that a node that was paused itself does not blame its peers.
struct LinkLiveness {
    /// At one check a second, this outlasts the longest delay before a dial, and that dial.
    private static let failedChecksMax = 4

    private var failedChecks = 0
    private var wasHeard = true

    mutating func recordReceipt() { wasHeard = true }

    /// Returns whether the link counts as broken.
    /// - Parameter statistics: The current state of the connections in both directions.
    mutating func isBroken(_ statistics: PeerStatistics) -> Bool {
        if works(statistics) { failedChecks = 0 }
        // A peer that was never reached has no grace period, so that a new cluster does not begin with a false promise.
        return failedChecks >= Self.failedChecksMax || !statistics.wasConnected
    }

    /// Ends one ping interval.
    mutating func check(_ statistics: PeerStatistics) {
        failedChecks = works(statistics) ? 0 : failedChecks + 1
        wasHeard = false
    }

    private func works(_ statistics: PeerStatistics) -> Bool {
        statistics.isConnected && statistics.isInboundConnected && wasHeard
    }
}
