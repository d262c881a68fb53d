import Logging
import NIOCore
import Service
import StateMachine
import Synchronization

/// What the leader's sender found out about the peers, on its way into the log.
///
/// One proposal is under way at a time, and notes that come meanwhile are merged for each peer. So a busy sender costs
/// the log one entry for each round trip, and is never held up.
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

    func add(_ note: NotePeersCommand.Note) {
        let wake = state.withLock { state -> EventLoopPromise<Void>? in
            var merged = state.notes[note.address] ?? NotePeersCommand.Note(address: note.address)
            if let acked = note.acked { merged.acked = max(acked, merged.acked ?? acked) }
            if let failed = note.failed { merged.failed = max(failed, merged.failed ?? failed) }
            merged.copy = note.copy ?? merged.copy
            merged.pulledThrough = note.pulledThrough ?? merged.pulledThrough
            merged.hasTaken = merged.hasTaken || note.hasTaken
            merged.parked += note.parked
            merged.unparked += note.unparked
            state.notes[note.address] = merged
            defer { state.wake = nil }
            return state.wake
        }
        wake?.succeed()
    }

    /// Until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            let notes = await next()
            guard !notes.isEmpty else { continue }
            let now = clock.wallNanoseconds()
            do throws(ServiceError) {
                _ = try await service.submit(
                    CommandEnvelope(
                        timeNanoseconds: now,
                        command: .notePeers(NotePeersCommand(notes: notes, at: Timestamp.text(nanoseconds: now)))),
                    timeoutMilliseconds: 10_000)
            } catch {
                // Lost is only the knowledge that something was told: it will be told again.
                logger.notice("how far the peers are cannot be kept yet: \(error)")
            }
        }
    }

    /// Waits for the first note, and takes all there are.
    private func next() async -> [NotePeersCommand.Note] {
        let promise = loops.next().makePromise(of: Void.self)
        let isThere = state.withLock { state in
            if state.notes.isEmpty { state.wake = promise }
            return !state.notes.isEmpty
        }
        if isThere { promise.succeed() }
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
            return state.notes.values.sorted { $0.address < $1.address }.map { note in
                var note = note
                note.parked = Array(note.parked.prefix(CommandLimits.batchMax))
                note.unparked = Array(note.unparked.prefix(CommandLimits.batchMax))
                return note
            }
        }
    }
}
