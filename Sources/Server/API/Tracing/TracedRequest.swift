import HTTPServer
import Operations

/// The trace context of a request, parsed from its W3C Trace Context headers.
///
/// Invalid headers are ignored, as the standard requires, so tracing never makes a request fail.
struct TracedRequest: Sendable {
    /// The minimum length of `tracestate` that the standard asks implementations to retain.
    private static let stateBytesMax = 512
    private static let parentBytes = 55

    let traceID: String
    /// The id of the caller's span.
    let parentID: String
    let isSampled: Bool
    let state: String?
    let tracedIndexes = TracedIndexes()
    let start = ContinuousClock.now
}

extension TracedRequest {
    /// Returns nil without a valid `traceparent`. For an untraced request, this costs one scan of the header names.
    init?(_ headers: APIHeaders) {
        guard let value = headers["traceparent"], headers.count("traceparent") == 1 else { return nil }
        // A later version may append fields. Only the fields that version 00 defines are parsed.
        let known = value.utf8.prefix(Self.parentBytes)
        let rest = value.utf8.dropFirst(Self.parentBytes)
        let fields = known.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
        guard fields.map(\.utf8.count) == [2, 32, 16, 2], fields.allSatisfy(Self.isLowerHexadecimal), fields[0] != "ff",
            rest.isEmpty || (fields[0] != "00" && rest.first == UInt8(ascii: "-")),
            fields[1...2].allSatisfy({ $0.contains { $0 != "0" } }), let flags = UInt8(fields[3], radix: 16)
        else { return nil }
        self.init(traceID: fields[1], parentID: fields[2], isSampled: flags & 1 == 1, state: Self.state(headers))
    }

    private static func isLowerHexadecimal(_ text: String) -> Bool {
        text.utf8.allSatisfy { "0123456789abcdef".utf8.contains($0) }
    }

    /// Joins as many complete members of the `tracestate` headers as fit the limit. Members that are not printable
    /// ASCII are dropped, to keep them out of the log.
    private static func state(_ headers: APIHeaders) -> String? {
        var joined = ""
        for field in headers.fields where ASCII.equalIgnoringCase(field.name, "tracestate") {
            for member in field.value.split(separator: ",").map({ WrittenText.trimmed(String($0)) }) {
                guard member.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }), member.contains("=") else { continue }
                let longer = joined.isEmpty ? member : joined + "," + member
                if longer.utf8.count <= stateBytesMax { joined = longer }
            }
        }
        return joined.isEmpty ? nil : joined
    }
}
