import Operations
import Synchronization

/// Limits the number of notification streams on a node, and gives each agent a fair share of them.
final class ListenerSlots: Sendable {
    /// One stream's slot. It is released with its last reference, even if the stream never started.
    final class Slot: Sendable {
        private let slots: ListenerSlots
        private let agent: String

        fileprivate init(_ slots: ListenerSlots, agent: String) {
            self.slots = slots
            self.agent = agent
        }

        deinit {
            slots.counts.withLock { counts in
                let left = counts[agent, default: 1] - 1
                counts[agent] = left > 0 ? left : nil
            }
        }
    }

    private static let limit = SharedLimit(capacity: 512)

    private let counts = Mutex([String: Int]())

    func take(for agent: String) throws(CallFailure) -> Slot {
        let isTaken = counts.withLock { counts in
            let total = counts.values.reduce(0, +)
            guard Self.limit.available(held: counts[agent] ?? 0, total: total) > 0 else { return false }
            counts[agent, default: 0] += 1
            return true
        }
        guard isTaken else {
            throw CallFailure(
                """
                a node allows at most \(Self.limit.capacity) notification streams, and none is left for this agent; \
                close one or retry later
                """,
                outcome: .unavailable)
        }
        return Slot(self, agent: agent)
    }
}
