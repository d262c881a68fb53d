import JSON
import Synchronization

/// Collects what a successful request must tell its caller. The HTTP API and MCP add that to every result.
public final class RequestWarnings: Sendable {
    private let texts = Mutex<[String]>([])

    public init() {}

    public var isEmpty: Bool { texts.withLock { $0.isEmpty } }

    public func add(_ text: String) { texts.withLock { if !$0.contains(text) { $0.append(text) } } }

    /// Adds the warnings to the member `warning` of an object, or as lines to a text.
    public func added(to result: JSONValue) -> JSONValue {
        let all = texts.withLock { $0 }
        guard !all.isEmpty else { return result }
        if let text = result.stringValue { return .string(([text] + all).joined(separator: "\n")) }
        let own = result["warning"]?.stringValue.map { [$0] } ?? []
        return result.adding("warning", .string((all + own).joined(separator: " ")))
    }
}
