import NIOCore

/// Tracks the concurrent attempts of one call, and the failures so far.
///
/// The attempts are hedged: one that exceeds the hedge delay is not cancelled, because its node may only be slow. The
/// next attempt runs concurrently, and the first response wins. The others end at their own timeouts.
struct AttemptRace: Sendable {
    typealias Winner = (index: Int, response: HTTPResponse)

    private enum Event: Sendable {
        case ended(index: Int, Attempt)
        case timer(number: Int)
    }

    /// The indexes of the endpoints that have a request in flight.
    private(set) var inFlight: Set<Int> = []
    /// The last failure of each endpoint.
    private(set) var failures: [EndpointFailure]
    private(set) var mayHaveTakenEffect = false
    private var hasPersistentFailure: [Bool]
    /// The message of each endpoint's latest 503.
    private var refusals: [Int: String] = [:]
    private var ambiguousResponse: Winner?
    private var waits = 0
    private let eventLoop: any EventLoop
    private let events = AsyncStream.makeStream(of: Event.self)

    init(endpoints: [Endpoint], eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
        hasPersistentFailure = Array(repeating: false, count: endpoints.count)
        failures = endpoints.map {
            EndpointFailure(endpoint: $0, reason: "not tried before the call timed out", isConnectFailure: false)
        }
    }

    /// Whether every endpoint has failed in a way that makes an immediate retry pointless.
    var allFailedPersistently: Bool { inFlight.isEmpty && !hasPersistentFailure.contains(false) }

    /// A 404 that may come from a server other than Mneme. It is accepted once no better response can arrive.
    var lastResort: Winner? { allFailedPersistently && !mayHaveTakenEffect ? ambiguousResponse : nil }

    mutating func begin(_ index: Int, _ attempt: @escaping @Sendable () async -> Attempt) {
        inFlight.insert(index)
        let continuation = events.continuation
        Task { continuation.yield(.ended(index: index, await attempt())) }
    }

    /// Waits for a response from any endpoint.
    /// - Returns: The first response, or nil if the time runs out or the attempt at `awaited` fails.
    mutating func wait(milliseconds: Int64, for awaited: Int? = nil) async throws(ClientError) -> Winner? {
        waits += 1
        let number = waits
        let continuation = events.continuation
        let alarm = eventLoop.scheduleTask(in: .milliseconds(milliseconds)) {
            _ = continuation.yield(.timer(number: number))
        }
        defer { alarm.cancel() }
        for await event in events.stream {
            switch event {
            case .timer(let fired):
                if fired == number { return nil }
            case .ended(let index, .answered(let response)):
                guard response.isAmbiguousNotFound else { return (index, response) }
                ambiguousResponse = (index, response)
                inFlight.remove(index)
                failures[index] = EndpointFailure(
                    endpoint: failures[index].endpoint, reason: "404 \(ErrorText.message(of: response))",
                    isConnectFailure: false)
                hasPersistentFailure[index] = true
                if index == awaited || lastResort != nil { return lastResort }
            case .ended(let index, .failed(let failure, let effect, let isPersistent, let isUnavailable)):
                inFlight.remove(index)
                failures[index] = failure
                // The call's deadline can cut the last attempt short. Keep the earlier 503, which explains the real
                // problem.
                if isUnavailable {
                    refusals[index] = failure.reason
                } else if let earlier = refusals[index] {
                    failures[index].reason += "; before that: \(earlier)"
                }
                hasPersistentFailure[index] = isPersistent
                mayHaveTakenEffect = mayHaveTakenEffect || effect
                if index == awaited || lastResort != nil { return lastResort }
            }
        }
        throw .cancelled
    }
}
