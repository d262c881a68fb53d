import Foundation

/// The W3C trace context of a call, which a node writes into its log beside the log index of the call.
public struct TraceHeaders: Hashable, Sendable {
    /// Calls inside `TraceHeaders.$current.withValue(trace) { … }` carry it, to every node that they try.
    @TaskLocal public static var current: TraceHeaders?

    let headers: [ClientRequest.Header]

    /// A value that cannot stand in a header is left out, because tracing must not make a call fail.
    /// - Parameters:
    ///   - parent: the value of `traceparent`.
    ///   - state: the value of `tracestate`.
    public init(parent: String, state: String? = nil) {
        func header(_ name: String, _ value: String?) -> ClientRequest.Header? {
            guard let value = value?.trimmingCharacters(in: .whitespacesAndNewlines),
                (1...512).contains(value.utf8.count), value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f })
            else { return nil }
            return ClientRequest.Header(name, value)
        }
        headers = [header("traceparent", parent), header("tracestate", state)].compactMap { $0 }
    }

    /// What `TRACEPARENT` and `TRACESTATE` say, by which a traced script passes its context to the commands it runs.
    public static var ofEnvironment: TraceHeaders? {
        getenv("TRACEPARENT").map {
            TraceHeaders(parent: String(cString: $0), state: getenv("TRACESTATE").map { String(cString: $0) })
        }
    }
}
