import Logging
import Retry
import Synchronization

/// Proposes the renewals that reads ask for, in batches and without delaying those reads.
///
/// One command is in flight at a time. A renewal may be repeated, so a failed command is retried.
final class RecordRenewals: Sendable {
    private struct State {
        var waiting = Set<Int64>()
        var isRunning = false
    }

    private static let waitingMax = 100_000
    /// The attempts outlast an election and a restart of the leader.
    private static let attemptsMax = 30
    private static let retryPause = Duration.seconds(1)

    private let service: any MemoryService
    private let options: OperationOptions
    private let state = Mutex(State())

    init(service: any MemoryService, options: OperationOptions) {
        self.service = service
        self.options = options
    }

    /// Queues the renewal of these versions.
    /// - Throws: If the queue is full, so that a reader does not rely on a renewal that was dropped.
    func add(_ versions: [Int64]) throws(OperationError) {
        guard !versions.isEmpty else { return }
        let wasRunning = try state.withLock { (state) throws(OperationError) in
            guard state.waiting.count < Self.waitingMax else {
                let reason = "too many renewals of records are waiting for the log; try again, or read without renew"
                throw OperationError(.service(.overloaded(reason: reason)))
            }
            state.waiting.formUnion(versions)
            return exchange(&state.isRunning, with: true)
        }
        guard !wasRunning else { return }
        Task { while let batch = nextBatch() { await propose(batch) } }
    }

    private func nextBatch() -> [Int64]? {
        state.withLock { state in
            let batch = state.waiting.prefix(RecordLimits.countMax).sorted()
            state.waiting.subtract(batch)
            state.isRunning = !batch.isEmpty
            return state.isRunning ? batch : nil
        }
    }

    private func propose(_ versions: [Int64]) async {
        for attempt in 1...Self.attemptsMax {
            do throws(ServiceError) {
                try await options.clockSynchronization?.synchronize()
                let envelope = CommandEnvelope(
                    timeNanoseconds: options.clockNanoseconds(),
                    command: .renewRecords(RenewRecordsCommand(versions: versions)))
                _ = try await service.submit(envelope, timeoutMilliseconds: options.writeTimeoutMilliseconds)
                return
            } catch {
                guard attempt == Self.attemptsMax else {
                    guard await Task.pause(for: Self.retryPause) else { return }
                    continue
                }
                options.logger.warning("\(versions.count) records keep their expiry, as their renewal failed: \(error)")
            }
        }
    }
}
