import NIOCore
import NIOHTTP1

/// One HTTP/1.1 request, ready to be sent any number of times.
package struct HTTPRequest: Sendable {
    /// nil if `body` holds a whole request that is already encoded.
    private(set) var head: HTTPRequestHead?
    let body: ByteBuffer

    /// Adds the `Host` and `Content-Length` headers.
    /// - Parameter target: path and query, already percent-encoded.
    package init(method: String, target: String, host: String, headers: [(String, String)] = [], body: [UInt8]? = nil) {
        var fields = [("Host", host)] + headers
        if body != nil || method != "GET" { fields.append(("Content-Length", String(body?.count ?? 0))) }
        head = HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: method), uri: target, headers: HTTPHeaders(fields))
        self.body = body.map { ByteBuffer(bytes: $0) } ?? ByteBuffer()
    }

    /// Wraps bytes that are sent as they are, without validation. The method must not be `HEAD` or `CONNECT`.
    init(encoded bytes: ByteBuffer) {
        head = nil
        body = bytes
    }

    /// The request as bytes, for callers that encode it ahead of time.
    package var encoded: ByteBuffer {
        guard let head else { return body }
        var bytes = ByteBuffer(startLine: "\(head.method.rawValue) \(head.uri) HTTP/1.1", headers: head.headers)
        bytes.writeImmutableBuffer(body)
        return bytes
    }

    /// The same request with text in front of its target, and with more headers.
    func prefixingTarget(with prefix: String, adding headers: [(String, String)]) -> HTTPRequest {
        guard let head else {
            let bytes = body.readableBytesView
            guard let space = bytes.firstIndex(of: UInt8(ascii: " ")),
                let lineEnd = bytes[space...].firstIndex(of: UInt8(ascii: "\n"))
            else { return self }
            var result = ByteBuffer(bytes: bytes[...space])
            result.writeString(prefix)
            result.writeBytes(bytes[space...lineEnd].dropFirst())
            for (name, value) in headers { result.writeString("\(name): \(value)\r\n") }
            result.writeBytes(bytes[lineEnd...].dropFirst())
            return HTTPRequest(encoded: result)
        }
        var request = self
        request.head?.uri = prefix + head.uri
        request.head?.headers.add(contentsOf: headers)
        return request
    }
}

extension ByteBuffer {
    /// A message head, including the empty line that ends it.
    init(startLine: String, headers: HTTPHeaders) {
        self.init(string: startLine + "\r\n" + headers.map { "\($0.name): \($0.value)\r\n" }.joined() + "\r\n")
    }
}
