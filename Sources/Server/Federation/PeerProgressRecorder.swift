import Logging
import NIOCore
import Service
import StateMachine
import Synchronization

/// Commits the replicators' progress to the Raft log, so that other nodes and the next leader see it. Progress consists
/// of each peer's position and the changes that it rejected (dead letters).
///
/// One proposal is in flight at a time, and updates that arrive meanwhile are merged per peer. A busy replicator
/// therefore adds one log entry per Raft round trip and never waits for it.
final class PeerProgressRecorder: Sendable {
    private struct State {
        var updates: [String: RecordProgressCommand.PeerUpdate] = [:]
        var wake: EventLoopPromise<Void>?
    }
    private let state = Mutex(State())
    private let service: any MemoryService
    private let clock: any TimeSource
    private let loops: any EventLoopGroup
    private let logger: Logger

    init(service: any MemoryService, clock: any TimeSource, loops: any EventLoopGroup, logger: Logger) {
        self.service = service
        self.clock = clock
        self.loops = loops
        self.logger = logger
    }

    func add(_ update: RecordProgressCommand.PeerUpdate) {
        let wake = state.withLock { state -> EventLoopPromise<Void>? in
            var merged = state.updates[update.address] ?? RecordProgressCommand.PeerUpdate(address: update.address)
            if let acked = update.acked { merged.acked = max(acked, merged.acked ?? acked) }
            if let failed = update.failed { merged.failed = max(failed, merged.failed ?? failed) }
            merged.copy = update.copy ?? merged.copy
            merged.pulledThrough = update.pulledThrough ?? merged.pulledThrough
            merged.hasAccepted = merged.hasAccepted || update.hasAccepted
            merged.deadLetters += update.deadLetters
            merged.resolved += update.resolved
            state.updates[update.address] = merged
            defer { state.wake = nil }
            return state.wake
        }
        wake?.succeed()
    }

    /// Proposes pending updates until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            let updates = await next()
            guard !updates.isEmpty else { continue }
            let now = clock.wallNanoseconds()
            do throws(ServiceError) {
                _ = try await service.submit(
                    CommandEnvelope(
                        timeNanoseconds: now,
                        command: .recordProgress(
                            RecordProgressCommand(peers: updates, at: Timestamp.text(nanoseconds: now)))),
                    timeoutMilliseconds: 10_000)
            } catch {
                // Losing an update is safe: at worst, the changes that it acknowledged are pushed again.
                logger.notice("cannot persist peer replication offsets yet: \(error)")
            }
        }
    }

    /// Waits until an update is pending, then removes and returns all pending updates.
    private func next() async -> [RecordProgressCommand.PeerUpdate] {
        let promise = loops.next().makePromise(of: Void.self)
        let hasUpdates = state.withLock { state in
            if state.updates.isEmpty { state.wake = promise }
            return !state.updates.isEmpty
        }
        if hasUpdates { promise.succeed() }
        await withTaskCancellationHandler {
            do { try await promise.futureResult.get() } catch { return }
        } onCancel: {
            let wake = state.withLock { state -> EventLoopPromise<Void>? in
                defer { state.wake = nil }
                return state.wake
            }
            wake?.succeed()
        }
        return state.withLock { state in
            defer { state.updates = [:] }
            return state.updates.values.sorted { $0.address < $1.address }.map { update in
                var update = update
                update.deadLetters = Array(update.deadLetters.prefix(CommandLimits.batchMax))
                update.resolved = Array(update.resolved.prefix(CommandLimits.batchMax))
                return update
            }
        }
    }
}
