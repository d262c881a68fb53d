import Client
import JSON

/// A write that is sent again until its end is known, always under the same key.
///
/// This is how clients of Mneme are told to behave, and what makes "exactly once" visible: whatever happens to
/// answers, the change is there once. Retries go through other nodes. A changed request must never reuse a key.
extension Worker {
    private static let attemptsMax = 8

    /// Each client counts for itself, as clients do that know nothing of each other: whoever tells keys apart by a part of
    /// them confuses two clients.
    func freshKey() -> String {
        let kind = "keys of \(number)"
        bed.remember(kind, .null)
        return "client\(number)-\(bed.remembered(kind).count)"
    }

    /// - Returns: the first definite answer, or the last unknown one.
    func sendUntilKnown(_ request: ClientRequest, from place: Int) async -> Answer {
        var request = request
        if request.idempotencyKey == nil { request.idempotencyKey = freshKey() }
        var mayHaveHappened: String?
        for attempt in 0..<Worker.attemptsMax {
            let next = (place + attempt) % bed.database.founderCount
            let answer = await MnemeDatabase.send(request, on: NodeConnection(bed.database.endpoint(of: next)))
            switch answer {
            case .ok, .mismatch: return answer
            case .unknown(let reason):
                if bed.isClientBroken {
                    // The bug: no answer is taken for a failure, and the same write gets another key.
                    request.idempotencyKey = freshKey()
                } else {
                    mayHaveHappened = reason
                }
            case .failed(let reason):
                // "Nothing was written" is said of this copy of the request, not of one that was sent before it.
                guard mayHaveHappened != nil || reason.hasPrefix("503") || reason.hasPrefix("cannot") else {
                    return answer
                }
                if mayHaveHappened == nil, attempt == Worker.attemptsMax - 1 { return answer }
            }
            if bed.isOver { break }
            await pause(.milliseconds(150))
        }
        return mayHaveHappened.map { .unknown($0) } ?? .failed("no node took it")
    }
}
