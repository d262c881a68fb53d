import JSON
import NIOCore

/// Extracts the message from a node's error response.
///
/// The body may be a JSON envelope, plain text or empty. Nothing here throws, so that an unreadable body cannot hide
/// the original error.
enum ErrorText {
    /// At most this many characters of a plain-text body are shown.
    private static let textCharactersMax = 400

    static func message(of response: HTTPResponse) -> String {
        let body = response.bodyText
        guard !body.isEmpty else { return "HTTP status \(response.status)" }
        do throws(JSONError) {
            let value = try JSONValue.parse(body)
            // `quorum_not_met` is a word for programs; what it means stands beside it.
            if saysCommitted(response), let text = value["detail"]?.stringValue { return text }
            if let text = value["error"]?.stringValue { return text }
        } catch {
            // Not JSON: then the text itself is the message.
        }
        return String(body.prefix(textCharactersMax))
    }

    /// Whether a write took effect although too few of the other stores have it yet: another node would only say the
    /// same.
    static func saysCommitted(_ response: HTTPResponse) -> Bool {
        do throws(JSONError) {
            return try JSONValue.parse(response.bodyBytes)["committed"]?.boolValue == true
        } catch {
            return false
        }
    }

    /// Whether a node handed a write to the log and does not know how it ended.
    static func saysOutcomeUnknown(_ response: HTTPResponse) -> Bool {
        do throws(JSONError) {
            return try JSONValue.parse(response.bodyBytes)["outcome"]?.stringValue == "unknown"
        } catch {
            // Not from one of our nodes (a proxy, say): nobody knows what happened behind it.
            return true
        }
    }
}
