import Foundation

/// The W3C trace context of a call. A node logs it together with the call's Raft log index.
public struct TraceHeaders: Hashable, Sendable {
    /// The trace of the current task. Calls inside `TraceHeaders.$current.withValue(trace) { … }` send it to every node
    /// that they try.
    @TaskLocal public static var current: TraceHeaders?

    let headers: [ClientRequest.Header]

    /// Creates a trace context. A value that is invalid in a header is omitted, because tracing must not make a call
    /// fail.
    /// - Parameters:
    ///   - parent: The value of `traceparent`.
    ///   - state: The value of `tracestate`.
    public init(parent: String, state: String? = nil) {
        func header(_ name: String, _ value: String?) -> ClientRequest.Header? {
            guard let value = value?.trimmingCharacters(in: .whitespacesAndNewlines),
                (1...512).contains(value.utf8.count), value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f })
            else { return nil }
            return ClientRequest.Header(name, value)
        }
        headers = [header("traceparent", parent), header("tracestate", state)].compactMap { $0 }
    }

    /// The context in the `TRACEPARENT` and `TRACESTATE` environment variables, which a traced script sets for its
    /// commands. It is nil if `TRACEPARENT` is unset.
    public static var ofEnvironment: TraceHeaders? {
        getenv("TRACEPARENT").map {
            TraceHeaders(parent: String(cString: $0), state: getenv("TRACESTATE").map { String(cString: $0) })
        }
    }
}
