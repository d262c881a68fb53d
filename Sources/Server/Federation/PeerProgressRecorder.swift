import Logging
import MnemeStore
import Service
import Synchronization

/// Commits the replicators' progress to the Raft log, so that other nodes and the next leader see it. Progress consists
/// of each peer's position and the changes that it rejected (dead letters).
///
/// One proposal is in flight at a time, and updates that arrive meanwhile are merged per peer. A busy replicator
/// therefore adds one log entry per Raft round trip and never waits for it.
final class PeerProgressRecorder: Sendable {
    private let pending = Mutex<[String: RecordProgressCommand.PeerUpdate]>([:])
    private let wake = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    private let service: any MemoryService
    private let clock: any TimeSource
    private let logger: Logger

    init(service: any MemoryService, clock: any TimeSource, logger: Logger) {
        self.service = service
        self.clock = clock
        self.logger = logger
    }

    func add(_ update: RecordProgressCommand.PeerUpdate) {
        pending.withLock { updates in
            var merged = updates[update.address] ?? RecordProgressCommand.PeerUpdate(address: update.address)
            if let acked = update.acked { merged.acked = max(acked, merged.acked ?? acked) }
            if let failed = update.failed { merged.failed = max(failed, merged.failed ?? failed) }
            merged.copy = update.copy ?? merged.copy
            merged.pulledThrough = update.pulledThrough ?? merged.pulledThrough
            merged.hasAccepted = merged.hasAccepted || update.hasAccepted
            merged.deadLetters += update.deadLetters
            merged.resolved += update.resolved
            updates[update.address] = merged
        }
        wake.continuation.yield()
    }

    /// Proposes pending updates until the task is cancelled.
    func run() async {
        for await _ in wake.stream {
            let updates = takePending()
            guard !updates.isEmpty else { continue }
            let now = clock.wallNanoseconds()
            let command = RecordProgressCommand(peers: updates, at: Timestamp.text(nanoseconds: now))
            do throws(ServiceError) { try await service.commit(.recordProgress(command), atNanoseconds: now) } catch {
                // Losing an update is safe: at worst, the changes that it acknowledged are pushed again.
                logger.notice("cannot persist peer replication offsets yet: \(error)")
            }
        }
    }

    private func takePending() -> [RecordProgressCommand.PeerUpdate] {
        pending.withLock { updates in
            defer { updates = [:] }
            return updates.values.sorted { $0.address < $1.address }.map { update in
                var update = update
                update.deadLetters = Array(update.deadLetters.prefix(CommandLimits.batchMax))
                update.resolved = Array(update.resolved.prefix(CommandLimits.batchMax))
                return update
            }
        }
    }
}
