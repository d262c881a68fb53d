import Embedding
import Retry
import Synchronization

/// Centres the vectors of an external model. Each node measures the mean itself, once after it has loaded the model.
final class ExternalCentring: Sendable {
    private let embedder: ExternalEmbedder
    private let known = Mutex<CommonDirection?>(nil)

    init(_ embedder: ExternalEmbedder) { self.embedder = embedder }

    /// Returns nil if the endpoint fails, refuses one of the fixed texts or misses the deadline.
    func direction(until deadline: ContinuousClock.Instant?) async -> CommonDirection? {
        if let direction = known.withLock({ $0 }) { return direction }
        let vectors = await embedder.documents(CommonDirection.texts, until: deadline)?.compactMap(\.self) ?? []
        guard vectors.count == CommonDirection.texts.count else { return nil }
        let direction = CommonDirection(of: vectors, share: CommonDirection.externalShare)
        known.withLock { $0 = direction }
        return direction
    }

    /// Measures the mean in the background, because a slow endpoint may need longer than a query waits.
    func prepare() async {
        var backoff = Backoff(milliseconds: 500...60_000)
        while await direction(until: nil) == nil, await Task.pause(for: backoff.next()) {}
    }
}
