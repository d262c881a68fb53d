import HistoryCheckers
import JSON
import Randomness

/// Simulates concurrent clients of a model system, to generate histories with known results.
///
/// Each operation takes effect at one point between its invocation and its completion. Some fail. Others are
/// indeterminate: they take effect at any later time or never, and their worker continues under a new process number.
/// The clients do not interpret the operations.
struct RandomClients {
    struct Request {
        var function: String
        var key: String?
        var value: JSONValue = .null
    }
    struct Response {
        var value: JSONValue = .null
        var index: UInt64?
        /// The error for a refused request; nil on success.
        var refusal: String?
    }
    private struct Pending {
        var process: Int
        var request: Request
        var response: Response?
        var hasHappened = false
    }

    var random: SplitMix64
    var clients = 5
    var operations = 80
    var unknownPercent = 8
    var refusedPercent = 4
    private var events: [Event] = []
    private var now: Int64 = 0
    private var nextProcess = 0

    init(seed: Int) { random = SplitMix64(seed: UInt64(seed) &* 7_919 &+ 17) }

    private mutating func record(
        _ kind: Event.Kind, _ process: Int, _ request: Request, _ value: JSONValue = .null, index: UInt64? = nil,
        error: String? = nil
    ) {
        now += Int64(100_000 + random.below(5_000_000))
        events.append(
            Event(
                process: process, nanoseconds: now, kind: kind, function: request.function, key: request.key,
                value: value, node: "n\(1 + random.below(3))", error: error, index: index))
    }

    private mutating func recordCompletion(_ process: Int, _ request: Request, _ response: Response?) {
        if let response, response.refusal == nil {
            record(.ok, process, request, response.value, index: response.index)
        } else {
            record(.fail, process, request, error: response?.refusal)
        }
    }

    /// - Parameters:
    ///   - last: requests that are sent sequentially after all clients have finished.
    ///   - next: generates the next request of a process.
    ///   - apply: executes a request on the model, or returns nil to refuse it without an error text. Some responses
    ///     are lost.
    mutating func calls(
        last: [Request] = [], next: (inout SplitMix64, _ process: Int) -> Request,
        apply: (Request, _ process: Int) -> Response?
    ) throws -> [Call] {
        var pending = [Pending?](repeating: nil, count: clients)
        var late: [Pending] = []
        var begun = 0
        var processes = Array(0..<clients)
        nextProcess = clients
        while begun < operations || pending.contains(where: { $0 != nil }) {
            if !late.isEmpty, random.happens(percent: 5) {
                let lost = late.remove(at: random.below(late.count))
                if random.happens(percent: 60) { _ = apply(lost.request, lost.process) }
            }
            let client = random.below(clients)
            guard let current = pending[client] else {
                if begun == operations { continue }
                begun += 1
                let request = next(&random, processes[client])
                pending[client] = Pending(process: processes[client], request: request)
                record(.invoke, processes[client], request, request.value)
                continue
            }
            if let lost = advance(current, &pending[client], apply) {
                if !lost.hasHappened { late.append(lost) }
                processes[client] = nextProcess
                nextProcess += 1
            }
        }
        for request in last {
            record(.invoke, nextProcess, request, request.value)
            recordCompletion(nextProcess, request, apply(request, nextProcess))
        }
        return try Call.pair(events)
    }

    /// Advances one operation: applies it, or reports its outcome to the client.
    /// - Returns: the operation if it became indeterminate.
    private mutating func advance(
        _ current: Pending, _ slot: inout Pending?, _ apply: (Request, Int) -> Response?
    ) -> Pending? {
        if random.happens(percent: unknownPercent / 2) {
            record(.info, current.process, current.request)
            slot = nil
            return current
        }
        if current.hasHappened {
            recordCompletion(current.process, current.request, current.response)
            slot = nil
        } else if random.happens(percent: refusedPercent) {
            record(.fail, current.process, current.request)
            slot = nil
        } else {
            slot = current
            slot?.response = apply(current.request, current.process)
            slot?.hasHappened = true
        }
        return nil
    }
}

extension SplitMix64 {
    mutating func below(_ bound: Int) -> Int { next(below: bound) }
    mutating func happens(percent: Int) -> Bool { chance(percent, of: 100) }
}
