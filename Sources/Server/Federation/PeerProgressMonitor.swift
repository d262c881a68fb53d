import MnemeStore
import NIOCore
import Synchronization

/// Tracks the replication progress of the peers, and lets tasks wait for an acknowledgement or a new change.
///
/// It is updated by the state machine. On the leader the replicators also update it directly, which saves waiting for
/// one commit. A waiter that is cancelled or times out is always removed.
final class PeerProgressMonitor: Sendable {
    private struct Waiter {
        var isMet: @Sendable (PeerProgress) -> Bool
        var promise: EventLoopPromise<PeerProgress?>
    }
    private struct State {
        var progress = PeerProgress()
        var waiters: [UInt64: Waiter] = [:]
        var next: UInt64 = 0
    }
    private let state = Mutex(State())
    private let loops: any EventLoopGroup

    init(loops: any EventLoopGroup) { self.loops = loops }

    var current: PeerProgress { state.withLock { $0.progress } }

    /// Merges the applied state. Positions that a replicator reported are kept, because the log may lag behind them.
    func update(_ applied: PeerProgress) {
        change { known in
            var merged = applied
            for (address, position) in applied.peers {
                guard let earlier = known.peers[address] else { continue }
                var rejected = position.rejected
                for number in earlier.rejected where number > position.acked { rejected.insert(number) }
                merged.peers[address] = .init(
                    acked: max(position.acked, earlier.acked), failed: max(position.failed, earlier.failed),
                    rejected: rejected)
            }
            known = merged
        }
    }

    /// Records a result from this node's replicator before it is committed. Positions never move back.
    func advance(_ address: String, acked: Int64 = 0, failed: Int64 = 0, rejected: [Int64] = []) {
        change { known in
            let earlier = known.peers[address] ?? .init(acked: 0, failed: 0)
            known.peers[address] = .init(
                acked: max(acked, earlier.acked), failed: max(failed, earlier.failed),
                rejected: earlier.rejected.union(rejected))
        }
    }

    private func change(_ body: (inout PeerProgress) -> Void) {
        let met = state.withLock { state -> [(EventLoopPromise<PeerProgress?>, PeerProgress)] in
            body(&state.progress)
            let progress = state.progress
            let ready = state.waiters.filter { $0.value.isMet(progress) }
            for key in ready.keys { state.waiters[key] = nil }
            return ready.values.map { ($0.promise, progress) }
        }
        for (promise, progress) in met { promise.succeed(progress) }
    }

    /// Waits until the progress satisfies `isMet`.
    /// - Returns: The progress that satisfied it, or nil on timeout or cancellation.
    func wait(
        milliseconds: Int64, until isMet: @escaping @Sendable (PeerProgress) -> Bool
    ) async -> PeerProgress? {
        let promise = loops.next().makePromise(of: PeerProgress?.self)
        let key = state.withLock { state -> UInt64? in
            if isMet(state.progress) {
                promise.succeed(state.progress)
                return nil
            }
            state.next += 1
            state.waiters[state.next] = Waiter(isMet: isMet, promise: promise)
            return state.next
        }
        guard let key else { return current }
        let timer = promise.futureResult.eventLoop.scheduleTask(in: .milliseconds(max(0, milliseconds))) { [self] in
            cancelWaiter(key)
        }
        defer { timer.cancel() }
        return await withTaskCancellationHandler {
            // A wait that fails counts as one that timed out.
            do { return try await promise.futureResult.get() } catch { return nil }
        } onCancel: {
            cancelWaiter(key)
        }
    }

    private func cancelWaiter(_ key: UInt64) {
        state.withLock { $0.waiters.removeValue(forKey: key) }?.promise.succeed(nil)
    }
}
