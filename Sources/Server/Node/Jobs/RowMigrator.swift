import Logging
import MnemeStore
import Raft
import Service

/// Migrates all stored rows to the format of feature level 3. The leader proposes one batch of rows (a step) at a time.
///
/// No node serves meanwhile, so the steps follow each other without a pause. A new leader resumes from the replicated
/// state.
struct RowMigrator: Sendable {
    private static let rowsPerStep = 256
    private static let pause = Duration.milliseconds(100)
    private static let pauseMax = Duration.seconds(5)

    let service: ReplicatedMemoryService
    let store: MemoryStore
    let clock: ClusterClock
    let isLeader: @Sendable () -> Bool
    let logger: Logger

    /// Runs until the store is readable, or the task is cancelled.
    func run() async {
        let listener = service.context.activity.makeListener()
        var pause = Self.pause
        while !store.isReadable(), await listener.wait(atLeast: pause, atMost: store.isMigrating() ? .zero : nil) {
            guard isLeader(), store.isMigrating() else { continue }
            logger.info("migrating stored memories; the cluster serves when that is done")
            do throws(ServiceError) {
                try await migrate()
                if !store.isMigrating() { logger.info("finished migrating stored memories") }
            } catch {
                // This leader or the next one resumes the migration.
                logger.notice("migration of stored memories postponed: \(error)")
                pause = min(pause * 2, Self.pauseMax)
            }
        }
    }

    private func migrate() async throws(ServiceError) {
        while store.isMigrating(), isLeader(), !Task.isCancelled {
            let command = MigrateRowsCommand(countMax: Self.rowsPerStep)
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: .migrateRows(command)),
                timeoutMilliseconds: 10_000)
        }
    }
}
