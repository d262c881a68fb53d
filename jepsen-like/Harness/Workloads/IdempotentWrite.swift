import Client
import JSON

/// Retries a write with the same idempotency key until its outcome is known.
///
/// Mneme's clients are expected to retry this way, and it makes exactly-once behaviour testable: the change must apply
/// once even if responses are lost. Retries go through other nodes. A changed request must never reuse a key.
extension Worker {
    private static let attemptsMax = 8

    /// Returns a new idempotency key. Each client has its own counter, as independent clients would, so a server that
    /// compares only part of a key would confuse two clients. The namespace keeps the keys of two runs apart.
    func freshKey() -> String { "\(bed.access.namespace)-client\(number)-\(bed.nextCount(of: "keys of \(number)"))" }

    /// - Parameter retriesRefusals: Whether to retry after a 503 that says that nothing was written. A retry hides a node
    ///   that says so wrongly.
    /// - Returns: The first definite result, or the last unknown one.
    func sendUntilKnown(
        _ request: ClientRequest, from nodeIndex: Int, retriesRefusals: Bool = true
    ) async -> OperationResult {
        var request = request
        if request.idempotencyKey == nil { request.idempotencyKey = freshKey() }
        var mayHaveHappened: String?
        for attempt in 0..<Worker.attemptsMax {
            let next = (nodeIndex + attempt) % bed.database.initialMemberCount
            retryTarget.nodeIndex.withLock { $0 = attempt > 0 ? next : nil }
            let result = await MnemeDatabase.send(request, on: connection(to: next))
            switch result {
            case .ok, .mismatch: return result
            case .unknown(let reason):
                if bed.isClientBroken {
                    // The deliberate bug: a lost response is treated as a failure, and the write is retried with a new
                    // key.
                    request.idempotencyKey = freshKey()
                } else {
                    mayHaveHappened = reason
                }
            case .failed(let reason):
                // A failure applies only to this attempt. An earlier attempt with an unknown outcome may still take
                // effect.
                let isTransient = reason.hasPrefix("cannot") || retriesRefusals && reason.hasPrefix("503")
                guard mayHaveHappened != nil || isTransient else { return result }
                if mayHaveHappened == nil, attempt == Worker.attemptsMax - 1 { return result }
            }
            if bed.isOver { break }
            await pause(.milliseconds(150))
        }
        return mayHaveHappened.map { .unknown($0) } ?? .failed("no node accepted the write")
    }
}
