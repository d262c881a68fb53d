import JSON

/// An incoming HTTP request, with accessors that parse its path, query and body.
///
/// They perform percent-decoding and reproduce the plain-text errors of v0.6.3's web framework.
struct PeerRequest: Sendable {
    static let bodyBytesMax = 2 * 1024 * 1024

    var method: String
    /// The path and query, undecoded.
    var target: String
    var headers: [PeerHeader]
    /// Empty if the body exceeded `bodyBytesMax`.
    var body: [UInt8]
    var isTooLarge: Bool

    var path: Substring { target.prefix { $0 != "?" } }
    private var queryText: Substring { target.dropFirst(path.utf8.count).dropFirst() }

    func header(_ name: String) -> String? {
        headers.first { $0.name.lowercased() == name }?.value
    }

    /// The `X-Agent-Id` header. A value that is empty or not visible ASCII counts as absent.
    var agentIDHeader: String? {
        guard let value = header("x-agent-id"), !value.isEmpty,
            value.utf8.allSatisfy({ $0 == 9 || (0x20..<0x7f).contains($0) })
        else { return nil }
        return value
    }

    /// The path segments. Each is decoded after splitting, so `a%2Fb` is one segment.
    var segments: [String] {
        path.dropFirst().split(separator: "/", omittingEmptySubsequences: false)
            .map { PeerPercentEncoding.decoded($0, plusIsSpace: false) }
    }

    // MARK: query

    /// Returns the named query parameters and ignores all others. Throws if a named parameter is repeated.
    func query(_ names: String...) throws(Refusal) -> [String: String] {
        var found: [String: String] = [:]
        for pair in queryText.split(separator: "&") {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let name = PeerPercentEncoding.decoded(parts[0], plusIsSpace: true)
            guard names.contains(name) else { continue }
            guard found[name] == nil else { throw .query("duplicate field `\(name)`") }
            found[name] = parts.count > 1 ? PeerPercentEncoding.decoded(parts[1], plusIsSpace: true) : ""
        }
        return found
    }

    static func unsigned(_ text: String?, _ name: String) throws(Refusal) -> Int? {
        guard let text else { return nil }
        guard let number = UInt64(text) else { throw .query("\(name): invalid digit found in string") }
        return Int(clamping: number)
    }

    // MARK: body

    func document() throws(Refusal) -> JSONValue {
        let type = (header("content-type") ?? "").prefix { $0 != ";" }.lowercased().filter { $0 != " " }
        guard type == "application/json" || type.hasPrefix("application/") && type.hasSuffix("+json") else {
            throw Refusal(.text(415, "Expected request with `Content-Type: application/json`"))
        }
        guard !isTooLarge else {
            throw Refusal(.text(413, "Failed to buffer the request body: length limit exceeded"))
        }
        do throws(JSONError) {
            return try JSONValue.parse(body)
        } catch {
            // A duplicate field is valid JSON, so v0.6.3 reports it as an error of its typed decoder.
            if case .duplicateKey = error.kind { throw .shape("\(error)") }
            throw Refusal(.text(400, "Failed to parse the request body as JSON: \(error)"))
        }
    }

    /// Decodes the JSON body into a typed value.
    func decoded<Value>(_ read: (JSONValue) throws(ShapeError) -> Value) throws(Refusal) -> Value {
        let document = try document()
        do throws(ShapeError) {
            return try read(document)
        } catch {
            throw .shape("\(error)")
        }
    }
}

enum PeerPercentEncoding {
    /// Decodes percent escapes, leaving invalid ones unchanged.
    static func decoded(_ text: Substring, plusIsSpace: Bool) -> String {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), rest.count >= 2,
                let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte == UInt8(ascii: "+") && plusIsSpace ? UInt8(ascii: " ") : byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    static func encoded(_ text: String) -> String {
        var result = ""
        for byte in text.utf8 {
            let scalar = Unicode.Scalar(byte)
            switch scalar {
            case "A"..."Z", "a"..."z", "0"..."9", "-", "_", ".", "~": result.unicodeScalars.append(scalar)
            default: result += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }
        return result
    }
}
