import JSON
import MnemeStore

/// The body and headers of a webhook request, including its signature.
///
/// The body and the headers other than `x-mneme-delivery` are byte-for-byte those of ai-memory v0.6.3, and the
/// signature is HMAC-SHA256 (RFC 2104). The order of the body's keys must never change, because receivers verify the
/// exact bytes.
struct WebhookMessage: Sendable {
    static let userAgent = "ai-memory/0.6.0.0"

    var body: [UInt8]
    var headers: [(name: String, value: String)]

    /// - Parameters:
    ///   - secretHash: The SHA-256 of the secret, used as the HMAC key. If empty, the message is not signed.
    ///   - nowNanoseconds: The time of this attempt.
    init(_ delivery: Delivery, secretHash: [UInt8], nowNanoseconds: Int64) {
        var writer = JSONWriter(capacity: 256)
        writer.beginObject()
        writer.key("event")
        writer.string(delivery.event)
        writer.key("memory_id")
        writer.string(delivery.memoryID)
        writer.key("namespace")
        writer.string(delivery.namespace)
        writer.key("agent_id")
        writer.string(delivery.agentID)
        writer.key("delivered_at")
        writer.string(Timestamp.text(nanoseconds: nowNanoseconds))
        writer.endObject()
        body = writer.bytes
        let timestamp = String(nowNanoseconds / 1_000_000_000)
        headers = [
            ("content-type", "application/json"), ("user-agent", Self.userAgent),
            ("x-ai-memory-timestamp", timestamp),
            // Delivery is at least once. Receivers can deduplicate by this number, which is the same for every attempt.
            ("x-mneme-delivery", String(delivery.sentNumber ?? delivery.number)),
        ]
        if !secretHash.isEmpty {
            let signature = Self.signature(key: secretHash, timestamp: timestamp, body: body)
            headers.append(("x-ai-memory-signature", "sha256=" + signature))
        }
    }

    /// Lower-case hex of HMAC-SHA256 over timestamp, a dot and the body.
    static func signature(key: [UInt8], timestamp: String, body: [UInt8]) -> String {
        hexadecimal(SHA256Digest.hmac(key: key, Array(timestamp.utf8) + [UInt8(ascii: ".")] + body))
    }
}
