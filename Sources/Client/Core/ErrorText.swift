import JSON
import NIOCore

/// Extracts the message from a node's error response.
///
/// The body may be a JSON envelope, plain text or empty. Nothing here throws, so that an unreadable body cannot hide
/// the original error.
package enum ErrorText {
    /// At most this many characters of a plain-text body are shown.
    private static let textCharactersMax = 400

    package static func message(of response: HTTPResponse) -> String {
        let body = response.bodyText
        guard !body.isEmpty else { return "HTTP status \(response.status)" }
        do throws(JSONError) {
            let value = try JSONValue.parse(body)
            // For a missed write quorum, `error` is the code `quorum_not_met` and `detail` has the readable message.
            if saysCommitted(response), let text = value["detail"]?.stringValue { return text }
            if let text = value["error"]?.stringValue { return text }
        } catch {
            // The body is not JSON, so use its text as the message.
        }
        return String(body.prefix(textCharactersMax))
    }

    /// Whether the write was committed but has not reached a quorum of federation peers. Retrying on another node would
    /// give the same response.
    static func saysCommitted(_ response: HTTPResponse) -> Bool {
        do throws(JSONError) {
            return try JSONValue.parse(response.bodyBytes)["committed"]?.boolValue == true
        } catch {
            return false
        }
    }

    /// Whether the message of a 503 names a full disk. Only the text tells that from an outage.
    static func saysFullDisk(_ message: String) -> Bool { message.contains("nearly full") }

    /// Whether the node proposed the write to the log but does not know whether it was committed.
    static func saysOutcomeUnknown(_ response: HTTPResponse) -> Bool {
        do throws(JSONError) {
            return try JSONValue.parse(response.bodyBytes)["outcome"]?.stringValue == "unknown"
        } catch {
            // The response is not from a node (it may be from a proxy), so the outcome is unknown.
            return true
        }
    }
}
