import JSON

/// A JSON-RPC batch. MCP 2025-03-26 requires a server to accept batches, and later versions removed them.
public struct RPCBatch: Sendable {
    static let messagesMax = 20

    private let members: [JSONValue]

    /// Returns nil unless `bytes` is an array of an acceptable length.
    public init?(parsing bytes: [UInt8]) {
        // The caller then parses it as a single message, and reports the error.
        do { members = try JSONValue.parse(bytes).arrayValue ?? [] } catch { return nil }
        guard (1...Self.messagesMax).contains(members.count) else { return nil }
    }

    /// Handles the messages in order.
    /// - Parameter handle: Returns the reply to a message and its encoding, or nil for a notification.
    /// - Returns: The array of replies, or nil if there are none.
    public func reply(_ handle: @Sendable (RPCMessage, [UInt8]) async -> [UInt8]?) async -> [UInt8]? {
        var replies: [[UInt8]] = []
        for bytes in members.map({ $0.encoded() }) {
            let message: RPCMessage
            do { message = try RPCMessage(parsing: bytes) } catch {
                replies.append(error.reply(to: nil))
                continue
            }
            if message.isStateless || message.method == "initialize" {
                let refusal = RPCError(.invalidRequest, "this request cannot be part of a batch; send it alone")
                replies.append(refusal.reply(to: message.id))
            } else if let reply = await handle(message, bytes) {
                replies.append(reply)
            }
        }
        if replies.isEmpty { return nil }
        return [UInt8(ascii: "[")] + Array(replies.joined(separator: [UInt8(ascii: ",")])) + [UInt8(ascii: "]")]
    }
}
