import NIOHTTP1
import TextFormats

/// What the head of a request says about the request and its connection, found in one pass over its fields.
struct RequestHead {
    /// The request without its body.
    var request: APIRequest
    var framing = ResponseFraming()
    var declaredBytes = 0
    var expectsContinue = false
    /// Two hosts may mean one thing to a proxy and another to this node (RFC 9112, section 3.2).
    var hasOneHost = false

    init(_ head: HTTPRequestHead, client: ClientPresence) {
        let (path, query) = Self.split(target: head.uri)
        request = APIRequest(method: head.method.rawValue, path: path, rawQuery: query)
        request.client = client
        request.headers.fields.reserveCapacity(head.headers.count)
        framing.isOldVersion = head.version.minor == 0
        framing.hasBody = head.method != .HEAD
        framing.closes = !head.isKeepAlive || head.method == .CONNECT
        var hosts = 0
        for (name, sent) in head.headers {
            let value = Self.withoutTrailingBlanks(sent)
            request.headers.fields.append(.init(name: name, value: value))
            if ASCII.equalIgnoringCase(name, "host") {
                hosts += 1
            } else if ASCII.equalIgnoringCase(name, "content-length") {
                // The parser has checked the digits, so only a number beyond `Int` fails here.
                declaredBytes = Int(value) ?? .max
            } else if ASCII.equalIgnoringCase(name, "expect") {
                expectsContinue = !framing.isOldVersion && ASCII.equalIgnoringCase(value, "100-continue")
            } else if framing.isOldVersion, ASCII.equalIgnoringCase(name, "transfer-encoding") {
                // HTTP/1.0 has no chunks, so a proxy may have seen another end of this request than the parser.
                framing.closes = true
            } else if ASCII.equalIgnoringCase(name, "upgrade") {
                // The parser reads nothing behind an offer of another protocol, which Java's client makes by default.
                framing.closes = true
            }
        }
        hasOneHost = hosts == 1 || (hosts == 0 && framing.isOldVersion)
    }

    /// The parser drops the blanks before a value, but not those behind it (RFC 9110, section 5.5).
    private static func withoutTrailingBlanks(_ value: String) -> String {
        var value = value
        while value.utf8.last == 0x20 || value.utf8.last == 0x09 { value.unicodeScalars.removeLast() }
        return value
    }

    private static func split(target whole: String) -> (path: String, query: String?) {
        var copy = whole
        return copy.withUTF8 { bytes in
            var target = bytes[...]
            // The target may be in absolute form (RFC 9112, section 3.2.2); the authority is of no interest here.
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
