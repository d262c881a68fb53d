import Synchronization

/// What a node knows about the nodes of other shards: which have failed recently, and which are down.
///
/// A slow answer does not show whether a node is busy or stopped, so a silent node is probed. It is down from the first
/// probe that fails until one succeeds.
final class NodeHealth: Sendable {
    /// Returns whether the node is down. It must return within the given time.
    typealias Probe = @Sendable (Duration) async -> Bool

    private struct State {
        var failures: [String: ContinuousClock.Instant] = [:]
        /// The addresses that are being probed.
        var probed: [String: (isDown: Bool, lastNeeded: ContinuousClock.Instant)] = [:]
    }

    /// An address that has failed is tried last for this long.
    private static let avoidance = Duration.seconds(15)
    private static let probePause = Duration.milliseconds(250)
    /// The timeout grows after a failure, so that a distant node can pass too.
    private static let probeTimeouts = Duration.seconds(1)...Duration.seconds(4)
    /// Probing ends when no request has been for the address in this time.
    private static let probingMax = Duration.seconds(600)

    private let state = Mutex(State())

    /// Returns the address to try. Those that are down come last, and before them those that have failed recently.
    func best(of addresses: [String]) -> String? {
        state.withLock { state in
            if state.failures.isEmpty, state.probed.isEmpty { return addresses.first }
            let now = ContinuousClock.now
            for address in addresses { state.probed[address]?.lastNeeded = now }
            let up = addresses.filter { state.probed[$0]?.isDown != true }
            let failures = state.failures
            let oldest = now - Self.avoidance
            return (up.isEmpty ? addresses : up).min {
                max(oldest, failures[$0] ?? oldest) < max(oldest, failures[$1] ?? oldest)
            }
        }
    }

    func isDown(_ address: String) -> Bool { state.withLock { $0.probed[address]?.isDown == true } }

    func noteFailure(of address: String) {
        let now = ContinuousClock.now
        state.withLock { state in
            if state.failures.updateValue(now, forKey: address) == nil {
                state.failures = state.failures.filter { now - $0.value < Self.avoidance }
            }
        }
    }

    /// Probes an address in the background until it is up, unless that is being done already.
    func check(_ address: String, with probe: @escaping Probe) {
        let isNew = state.withLock { state in
            guard state.probed[address] == nil else { return false }
            state.probed[address] = (false, .now)
            return true
        }
        guard isNew else { return }
        Task {
            var timeout = Self.probeTimeouts.lowerBound
            repeat {
                let isDown = await probe(timeout)
                state.withLock { $0.probed[address]?.isDown = isDown }
                timeout = min(timeout * 2, Self.probeTimeouts.upperBound)
                try await Task.sleep(for: Self.probePause)
            } while continuesProbing(address)
        }
    }

    private func continuesProbing(_ address: String) -> Bool {
        state.withLock { state in
            if let entry = state.probed[address], entry.isDown, .now - entry.lastNeeded < Self.probingMax {
                return true
            }
            state.probed[address] = nil
            return false
        }
    }
}
