import NIOHTTP1
import TextFormats

/// The request and its connection settings, extracted from a request head in one pass over the header fields.
struct RequestHead {
    /// The request without its body.
    var request: APIRequest
    var framing = ResponseFraming()
    var declaredBytes = 0
    var expectsContinue = false
    /// Whether the `Host` header is unambiguous. With two, a proxy and this node could disagree (RFC 9112, section
    /// 3.2).
    var hasOneHost = false

    init(_ head: HTTPRequestHead, client: ClientPresence) {
        let (path, query) = Self.split(target: head.uri)
        request = APIRequest(method: head.method.rawValue, path: path, rawQuery: query)
        request.client = client
        request.headers.fields.reserveCapacity(head.headers.count)
        framing.isHTTP10 = head.version.minor == 0
        framing.hasBody = head.method != .HEAD
        framing.closes = !head.isKeepAlive || head.method == .CONNECT
        var hosts = 0
        for (name, sent) in head.headers {
            let value = Self.withoutTrailingWhitespace(sent)
            request.headers.fields.append(.init(name: name, value: value))
            if ASCII.equalIgnoringCase(name, "host") {
                hosts += 1
            } else if ASCII.equalIgnoringCase(name, "content-length") {
                // The parser has checked the digits, so only a number beyond `Int` fails here.
                declaredBytes = Int(value) ?? .max
            } else if ASCII.equalIgnoringCase(name, "expect") {
                expectsContinue = !framing.isHTTP10 && ASCII.equalIgnoringCase(value, "100-continue")
            } else if framing.isHTTP10, ASCII.equalIgnoringCase(name, "transfer-encoding") {
                // HTTP/1.0 has no chunked encoding, so a proxy and the parser may disagree on where this request ends.
                framing.closes = true
            } else if ASCII.equalIgnoringCase(name, "upgrade") {
                // The parser stops after an upgrade request, which Java's HTTP client sends by default.
                framing.closes = true
            }
        }
        hasOneHost = hosts == 1 || (hosts == 0 && framing.isHTTP10)
    }

    /// Trims trailing whitespace. The parser strips only the leading whitespace of a value (RFC 9110, section 5.5).
    private static func withoutTrailingWhitespace(_ value: String) -> String {
        var value = value
        while value.utf8.last == 0x20 || value.utf8.last == 0x09 { value.unicodeScalars.removeLast() }
        return value
    }

    private static func split(target whole: String) -> (path: String, query: String?) {
        var copy = whole
        return copy.withUTF8 { bytes in
            var target = bytes[...]
            // The target may be in absolute form (RFC 9112, section 3.2.2). Its authority is ignored.
            if target.first != UInt8(ascii: "/"), let scheme = target.firstRange(of: "://".utf8) {
                guard let slash = target[scheme.upperBound...].firstIndex(of: UInt8(ascii: "/")) else {
                    return ("/", nil)
                }
                target = target[slash...]
            }
            target = target.prefix { $0 != UInt8(ascii: "#") }
            guard let mark = target.firstIndex(of: UInt8(ascii: "?")) else {
                return (target.count == bytes.count ? whole : String(decoding: target, as: UTF8.self), nil)
            }
            return (
                String(decoding: target[..<mark], as: UTF8.self), String(decoding: target[(mark + 1)...], as: UTF8.self)
            )
        }
    }
}
