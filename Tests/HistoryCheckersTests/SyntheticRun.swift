import HistoryCheckers
import JSON
import Randomness

/// A seeded random number generator, so that every test run generates the same histories.
struct HistoryRandom: RandomNumberGenerator {
    private var base: SplitMix64
    init(seed: UInt64) { base = SplitMix64(seed: seed &* 0x9e37_79b9_7f4a_7c15 &+ 0x1234_5678) }

    mutating func next() -> UInt64 { base.next() }
    mutating func below(_ limit: Int) -> Int { Int(next() >> 33) % limit }
    mutating func happens(perThousand: Int) -> Bool { below(1_000) < perThousand }
}

/// Simulates concurrent clients of a correct object, to generate histories that are valid by construction.
///
/// Every response is one that the object returned at some point between the invocation and the completion.
struct SyntheticRun {
    struct Request {
        var function: String
        var key: String?
        var value: JSONValue
    }
    struct Response {
        /// Nil if the request was refused and had no effect.
        var value: JSONValue?
        /// Whether the request is a write, which gets its own log index if it succeeds.
        var isChange: Bool
    }
    private enum Phase {
        case idle
        case begun(Request)
        case done(Request, Response, index: UInt64)
    }

    var random: HistoryRandom
    var workerCount = 4
    var operationCount = 40
    /// The rate of indeterminate operations. Half are abandoned before they take effect, and half after.
    var unknownPerThousand = 0
    /// The rate of operations that fail without any effect.
    var failPerThousand = 0

    /// - Parameter apply: executes a request on the object. It is called once for each request that takes effect, in
    ///   linearization order.
    mutating func events(
        next: (inout HistoryRandom) -> Request, apply: (Request) -> Response
    ) -> [Event] {
        var events: [Event] = []
        var phases = Array(repeating: Phase.idle, count: workerCount)
        var processes = Array(0..<workerCount)
        var late: [Request] = []
        var begun = 0
        var index: UInt64 = 0
        func record(_ kind: Event.Kind, _ worker: Int, _ request: Request, _ value: JSONValue, index: UInt64? = nil) {
            events.append(
                Event(
                    process: processes[worker], nanoseconds: Int64(events.count) * 1_000, kind: kind,
                    function: request.function, key: request.key, value: value, index: index))
        }
        func effect(_ request: Request) -> Response {
            let response = apply(request)
            if response.isChange, response.value != nil { index += 1 }
            return response
        }
        while true {
            // An abandoned request may still take effect later.
            if !late.isEmpty, random.happens(perThousand: 100) { _ = effect(late.removeFirst()) }
            let worker = random.below(workerCount)
            switch phases[worker] {
            case .idle:
                if begun == operationCount {
                    if phases.allSatisfy({ if case .idle = $0 { true } else { false } }) { return events }
                    continue
                }
                begun += 1
                let request = next(&random)
                record(.invoke, worker, request, request.value)
                phases[worker] = .begun(request)
            case .begun(let request):
                if random.happens(perThousand: failPerThousand) {
                    record(.fail, worker, request, request.value)
                    phases[worker] = .idle
                } else if random.happens(perThousand: unknownPerThousand / 2) {
                    late.append(request)
                    record(.info, worker, request, request.value)
                    phases[worker] = .idle
                    processes[worker] += workerCount
                } else {
                    phases[worker] = .done(request, effect(request), index: index)
                }
            case .done(let request, let response, let index):
                phases[worker] = .idle
                if random.happens(perThousand: unknownPerThousand / 2) {
                    record(.info, worker, request, request.value)
                    processes[worker] += workerCount
                } else if let value = response.value {
                    record(.ok, worker, request, value, index: index)
                } else {
                    record(.fail, worker, request, request.value)
                }
            }
        }
    }
}
