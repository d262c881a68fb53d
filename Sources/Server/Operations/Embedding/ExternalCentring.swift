import Embedding
import Retry
import Synchronization

/// Centres the vectors of an external model. Each node measures the mean itself, once after it has loaded the model.
///
/// Only `measure` sends the fixed texts, so their number does not depend on the callers that wait for the mean.
final class ExternalCentring: Sendable {
    private static let pollInterval = Duration.milliseconds(10)

    private let embedder: ExternalEmbedder
    private let known = Mutex<CommonDirection?>(nil)

    init(_ embedder: ExternalEmbedder) { self.embedder = embedder }

    /// Waits for `measure`. Returns nil at the deadline, and during an outage of the endpoint.
    func direction(until deadline: ContinuousClock.Instant?) async -> CommonDirection? {
        repeat {
            if let direction = known.withLock({ $0 }) { return direction }
            if let deadline, ContinuousClock.now >= deadline { return nil }
            guard embedder.servesBacklog else { return nil }
        } while await Task.pause(for: Self.pollInterval)
        return nil
    }

    /// Embeds the fixed texts, and continues after an outage. A text that the endpoint refuses is left out, which
    /// hardly moves the mean.
    func measure() async {
        var rest = CommonDirection.texts[...]
        var vectors = [[Float]]()
        var backoff = Backoff(milliseconds: 250...5_000)
        while !rest.isEmpty {
            let batch = Array(rest.prefix(embedder.batchSize))
            guard let found = await embedder.documents(batch, until: nil) else {
                guard await Task.pause(for: backoff.next()) else { return }
                continue
            }
            vectors += found.compactMap(\.self)
            rest = rest.dropFirst(batch.count)
        }
        let samples = vectors.isEmpty ? [embedder.model.fingerprint] : vectors
        known.withLock { $0 = CommonDirection(of: samples, share: CommonDirection.externalShare) }
    }
}
