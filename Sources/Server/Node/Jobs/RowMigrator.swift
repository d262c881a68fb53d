import Logging
import MnemeStore
import Raft
import Retry
import Service

/// Migrates all stored rows to the format of feature level 3. The leader proposes one batch of rows (a step) at a time,
/// as ordinary writes.
///
/// This type only sets the pace: it leaves half of the time to other writes, and no step takes longer than a slow
/// write. It does not need to know what a step does, and a new leader resumes from the replicated state.
struct RowMigrator: Sendable {
    private static let rowsPerStep = 256

    let service: ReplicatedMemoryService
    let store: MemoryStore
    let clock: ClusterClock
    let isLeader: @Sendable () -> Bool
    let logger: Logger

    /// Runs until the task is cancelled.
    func run() async {
        let listener = service.context.activity.makeListener()
        while await listener.wait(atLeast: .seconds(1), atMost: store.isMigrating() ? .zero : nil) {
            guard isLeader(), store.isMigrating() else { continue }
            logger.info("migrating stored memories; the cluster remains fully available")
            do throws(ServiceError) {
                try await migrate()
                if !store.isMigrating() { logger.info("finished migrating stored memories") }
            } catch {
                // This leader or the next one resumes the migration.
                logger.notice("migration of stored memories postponed: \(error)")
            }
        }
    }

    private func migrate() async throws(ServiceError) {
        while store.isMigrating(), isLeader(), !Task.isCancelled {
            let begin = ContinuousClock.now
            let command = MigrateRowsCommand(countMax: Self.rowsPerStep)
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: .migrateRows(command)),
                timeoutMilliseconds: 10_000)
            guard await Task.pause(for: ContinuousClock.now - begin) else { return }
        }
    }
}
