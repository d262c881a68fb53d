import MnemeStore
import Synchronization

/// Checks after every commit that no two shards serve a namespace, and that a new owner begins with the memories that
/// the former one had in the end.
final class OwnerWatch: Sendable {
    private struct State {
        var shards: [SimulatedShard] = []
        var violations: [FleetPromise: String] = [:]
        var versions = Set<UInt64>()
        var owners: [String: SimulatedShard] = [:]
        /// The memories of the namespaces that were released, and have no new owner yet.
        var released: [String: Set<Memory>] = [:]

        mutating func violate(_ promise: FleetPromise, _ text: String) {
            violations[promise] = violations[promise] ?? text
        }

        mutating func check(_ namespace: String, servedBy serving: [SimulatedShard]) {
            if serving.count > 1 { return violate(.owner, "\(namespace) has the owners \(serving.map(\.name))") }
            let (former, owner) = (owners[namespace], serving.first)
            guard former !== owner else { return }
            owners[namespace] = owner
            if let former { released[namespace] = Set(former.memories().filter { $0.namespace == namespace }) }
            guard let owner, let wanted = released.removeValue(forKey: namespace),
                let memory = wanted.symmetricDifference(owner.memories().filter { $0.namespace == namespace })
                    .min(by: { $0.id < $1.id })
            else { return }
            violate(.history, "the move of \(namespace) to \(owner.name) has changed the memory \(memory.id)")
        }
    }

    private let state = Mutex(State())

    /// The first violation of each broken promise.
    var violations: [FleetPromise: String] { state.withLock { $0.violations } }
    /// The numbers of the moves that have changed a map.
    var finishedMoves: Set<UInt64> { state.withLock { $0.versions.subtracting([0]) } }

    func watch(_ shards: [SimulatedShard]) { state.withLock { ($0.shards, $0.owners) = (shards, [:]) } }

    @Sendable func check() {
        state.withLock { state in
            let fleets = state.shards.compactMap { $0.leader.store.fleet() }
            state.versions.formUnion(fleets.map(\.map.version))
            for namespace in FleetRun.namespaces {
                state.check(namespace, servedBy: zip(state.shards, fleets).filter { $1.owns(namespace) }.map(\.0))
            }
        }
    }
}
