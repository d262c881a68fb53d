import Logging
import NIOCore
import Service
import StateMachine
import Synchronization

/// Commits the replicators' progress (positions and dead letters) to the Raft log, so that other nodes and the next
/// leader see it.
///
/// One proposal is in flight at a time, and updates that arrive meanwhile are merged per peer. A busy replicator
/// therefore adds one log entry per Raft round trip and never waits for it.
final class PeerNotes: Sendable {
    private struct State {
        var notes: [String: NotePeersCommand.Note] = [:]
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

    func add(_ update: NotePeersCommand.Note) {
        let wake = state.withLock { state -> EventLoopPromise<Void>? in
            var merged = state.notes[update.address] ?? NotePeersCommand.Note(address: update.address)
            if let acked = update.acked { merged.acked = max(acked, merged.acked ?? acked) }
            if let failed = update.failed { merged.failed = max(failed, merged.failed ?? failed) }
            merged.copy = update.copy ?? merged.copy
            merged.pulledThrough = update.pulledThrough ?? merged.pulledThrough
            merged.hasTaken = merged.hasTaken || update.hasTaken
            merged.parked += update.parked
            merged.unparked += update.unparked
            state.notes[update.address] = merged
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
                        command: .notePeers(NotePeersCommand(notes: updates, at: Timestamp.text(nanoseconds: now)))),
                    timeoutMilliseconds: 10_000)
            } catch {
                // Losing an update is safe: at worst, the changes that it acknowledged are pushed again.
                logger.notice("cannot persist peer replication offsets yet: \(error)")
            }
        }
    }

    /// Waits until an update is pending, then removes and returns all pending updates.
    private func next() async -> [NotePeersCommand.Note] {
        let promise = loops.next().makePromise(of: Void.self)
        let hasUpdates = state.withLock { state in
            if state.notes.isEmpty { state.wake = promise }
            return !state.notes.isEmpty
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
            defer { state.notes = [:] }
            return state.notes.values.sorted { $0.address < $1.address }.map { update in
                var update = update
                update.parked = Array(update.parked.prefix(CommandLimits.batchMax))
                update.unparked = Array(update.unparked.prefix(CommandLimits.batchMax))
                return update
            }
        }
    }
}
