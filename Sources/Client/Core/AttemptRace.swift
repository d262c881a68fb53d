import NIOCore

/// The attempts of one call that are under way, and what those that failed have shown.
///
/// An attempt that has had its share of the time is not given up, because its node may only be slow. The next one runs
/// beside it and the first answer wins. The others end by their own timeouts.
struct AttemptRace: Sendable {
    typealias Winner = (index: Int, response: HTTPResponse)

    private enum Event: Sendable {
        case ended(index: Int, Attempt)
        case alarm(number: Int)
    }

    /// The indexes of the endpoints whose answers are outstanding.
    private(set) var asked: Set<Int> = []
    /// The last failure of each endpoint.
    private(set) var failures: [EndpointFailure]
    private(set) var mayHaveTakenEffect = false
    private var lasting: [Bool]
    /// What each endpoint said with its latest 503.
    private var refusals: [Int: String] = [:]
    private var doubtful: Winner?
    private var waits = 0
    private let eventLoop: any EventLoop
    private let events = AsyncStream.makeStream(of: Event.self)

    init(endpoints: [Endpoint], eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
        lasting = Array(repeating: false, count: endpoints.count)
        failures = endpoints.map {
            EndpointFailure(endpoint: $0, reason: "not asked, the time was up", isConnectFailure: false)
        }
    }

    /// Whether no node listens at any of the endpoints.
    var nobodyListens: Bool { asked.isEmpty && !lasting.contains(false) }

    /// An answer that may be another server's counts once no better one can come.
    var lastResort: Winner? { nobodyListens && !mayHaveTakenEffect ? doubtful : nil }

    mutating func begin(_ index: Int, _ attempt: @escaping @Sendable () async -> Attempt) {
        asked.insert(index)
        let continuation = events.continuation
        Task { continuation.yield(.ended(index: index, await attempt())) }
    }

    /// Waits for an answer of any endpoint.
    /// - Returns: nil when the time has passed first, or the attempt at `awaited` has failed.
    mutating func wait(milliseconds: Int64, for awaited: Int? = nil) async throws(ClientError) -> Winner? {
        waits += 1
        let number = waits
        let continuation = events.continuation
        let alarm = eventLoop.scheduleTask(in: .milliseconds(milliseconds)) {
            _ = continuation.yield(.alarm(number: number))
        }
        defer { alarm.cancel() }
        for await event in events.stream {
            switch event {
            case .alarm(let rung):
                if rung == number { return nil }
            case .ended(let index, .answered(let response)):
                guard response.isDoubtful else { return (index, response) }
                doubtful = (index, response)
                asked.remove(index)
                failures[index] = EndpointFailure(
                    endpoint: failures[index].endpoint, reason: "404 \(ErrorText.message(of: response))",
                    isConnectFailure: false)
                lasting[index] = true
                if index == awaited || lastResort != nil { return lastResort }
            case .ended(let index, .failed(let failure, let effect, let isLasting, let isUnavailable)):
                asked.remove(index)
                failures[index] = failure
                // The end of the call cuts the last attempt short, which must not hide why the node kept refusing.
                if isUnavailable {
                    refusals[index] = failure.reason
                } else if let earlier = refusals[index] {
                    failures[index].reason += "; before that: \(earlier)"
                }
                lasting[index] = isLasting
                mayHaveTakenEffect = mayHaveTakenEffect || effect
                if index == awaited || lastResort != nil { return lastResort }
            }
        }
        throw .cancelled
    }
}
