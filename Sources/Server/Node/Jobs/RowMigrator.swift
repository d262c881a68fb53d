import Logging
import Raft
import Service
import StateMachine

/// Carries the migration of stored rows to its end: the leader proposes its steps, like any other writer, one after the
/// other.
///
/// The migrator only sets the pace: half of the time is left to everybody else, and no step takes longer than a slow
/// write. It need not know what a step does, and a new leader goes on where the log is.
struct RowMigrator: Sendable {
    private static let rowsPerStep = 256

    let service: MemoryCluster
    let store: MemoryStore
    let clock: ClusterClock
    let isLeader: @Sendable () -> Bool
    let logger: Logger

    /// Until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            do { try await Task.sleep(for: .seconds(1)) } catch { return }
            guard isLeader(), store.isMigrating() else { continue }
            logger.info("stored memories are being migrated; everything works meanwhile")
            do throws(ServiceError) {
                try await migrate()
                if !store.isMigrating() { logger.info("stored memories are migrated") }
            } catch {
                // Whoever leads next goes on.
                logger.notice("migrating stored memories was put off: \(error)")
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
            do { try await Task.sleep(for: ContinuousClock.now - begin) } catch { return }
        }
    }
}
