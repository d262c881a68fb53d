import Client
import ClusterTools

/// Concurrent writers that send to all nodes round-robin and retry each write until it is acknowledged.
///
/// A retry sends the same request with the same idempotency key, so each memory must be stored exactly once.
struct WriteLoad: Sendable {
    /// One write may take this long, elections and restarts included, before it counts as failed.
    static let writeTimeoutMilliseconds: Int64 = 60_000

    let endpoints: [Endpoint]
    let writers: Int
    let ledger: WriteLedger
    /// Maps a write's sequence number to an endpoint index. If nil, writes go to all endpoints in turn.
    var choose: (@Sendable (Int) -> Int)?

    static var clientOptions: ClientOptions {
        ClientOptions(
            agentID: "mneme-drill", attemptTimeoutMilliseconds: 5000,
            callTimeoutMilliseconds: writeTimeoutMilliseconds, roundPauseMilliseconds: 10,
            givesUpWhenNobodyListens: false)
    }

    /// Writes until `next` returns nil, then resumes the tasks that are waiting on the ledger.
    /// - Parameter next: Returns each request once. All writers call it concurrently.
    func run(next: @escaping @Sendable () -> StoreRequest?) async {
        let turn = SharedCounter()
        await withTaskGroup(of: Void.self) { group in
            for _ in 0..<writers {
                group.addTask {
                    let client = MemoryClient(endpoints: endpoints, options: WriteLoad.clientOptions)
                    while !Task.isCancelled, let request = next() {
                        let number = turn.next()
                        let index = choose.map { $0(number) } ?? number % endpoints.count
                        guard await write(request, through: client, first: index) else { return }
                    }
                }
            }
        }
        ledger.markWritersEnded()
    }

    /// - Returns: False if the write was not acknowledged, in which case the writer stops.
    private func write(_ request: StoreRequest, through client: MemoryClient, first: Int) async -> Bool {
        var request = request
        request.idempotencyKey = IdempotencyKey.random()
        let begunAt = ContinuousClock().now
        do throws(ClientError) {
            switch try await client.store(request, first: first) {
            case .stored(let receipt):
                ledger.acknowledge(AcknowledgedMemory(receipt: receipt, request: request), begunAt: begunAt)
                return true
            case .queued:
                ledger.recordFailure(
                    title: request.title,
                    reason: "the write was queued for approval, although no governance policy applies")
            }
        } catch {
            ledger.recordFailure(title: request.title, reason: error.description)
        }
        return false
    }
}
