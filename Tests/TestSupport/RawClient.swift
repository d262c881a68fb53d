// An HTTP client that sends raw bytes, so that tests can send malformed requests.
//
// Each exchange has its own socket, with a timeout on every read and write.

import Foundation

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#else
import Darwin
#endif

enum RawClient {
    struct Response: Sendable {
        var status: Int
        var headers: [(name: String, value: String)]
        var body: String
        func header(_ name: String) -> String? { headers.first { $0.name == name }?.value }
    }
    struct Failure: Error {
        var operation: String
        var code: Int32
    }
    private static let deadlineSeconds = 20

    /// Sends the chunks and reads until the expected number of responses has arrived or the server closes the
    /// connection.
    /// - Parameter headAt: The indexes of responses to HEAD requests, which have a length but no body.
    static func exchange(
        port: Int, responses: Int, _ chunks: [String], headAt: Set<Int> = []
    ) async throws -> [Response] {
        try await withCheckedThrowingContinuation { continuation in
            // Blocking calls stay off the threads that run the server.
            Thread.detachNewThread {
                continuation.resume(with: Result { try blocking(port, responses, chunks, headAt) })
            }
        }
    }

    private static func blocking(
        _ port: Int, _ wanted: Int, _ chunks: [String], _ headAt: Set<Int>
    ) throws -> [Response] {
        #if canImport(Glibc)
        let kind = Int32(SOCK_STREAM.rawValue)
        #else
        let kind = SOCK_STREAM
        #endif
        let descriptor = socket(AF_INET, kind, 0)
        guard descriptor >= 0 else { throw Failure(operation: "socket", code: errno) }
        defer { close(descriptor) }
        var timeout = timeval(tv_sec: deadlineSeconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(port).bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let connected = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        guard connected == 0 else { throw Failure(operation: "connect", code: errno) }
        for text in chunks {
            // A server that has responded and closed may reject the remaining bytes. Its response is still read.
            guard sendAll(descriptor, Array(text.utf8)) else { break }
        }
        var received: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while true {
            let responses = parse(received, headAt)
            if responses.count >= wanted { return responses }
            let count = recv(descriptor, &chunk, chunk.count, 0)
            if count == 0 || (count < 0 && errno == ECONNRESET) { return parse(received, headAt) }
            guard count > 0 else { throw Failure(operation: "receive", code: errno) }
            received.append(contentsOf: chunk[..<count])
        }
    }

    private static func sendAll(_ descriptor: Int32, _ bytes: [UInt8]) -> Bool {
        #if canImport(Darwin)
        let flags: Int32 = 0
        #else
        let flags = Int32(MSG_NOSIGNAL)
        #endif
        var sent = 0
        while sent < bytes.count {
            let count = bytes.withUnsafeBytes { all in
                let rest = UnsafeRawBufferPointer(rebasing: all[sent...])
                return send(descriptor, rest.baseAddress, rest.count, flags)
            }
            if count <= 0 { return false }
            sent += count
        }
        return true
    }

    /// Parses the complete responses at the start of `bytes`.
    private static func parse(_ bytes: [UInt8], _ headAt: Set<Int>) -> [Response] {
        var responses: [Response] = []
        var rest = bytes[...]
        while let end = rest.firstRange(of: Array("\r\n\r\n".utf8)) {
            let lines = String(decoding: rest[..<end.lowerBound], as: UTF8.self).components(separatedBy: "\r\n")
            let status = lines.first.flatMap { $0.split(separator: " ").dropFirst().first }.flatMap { Int($0) } ?? 0
            let headers = lines.dropFirst().map { line in
                let parts = line.split(separator: ":", maxSplits: 1)
                return (
                    name: parts[0].lowercased(),
                    value: parts.count > 1 ? parts[1].trimmingCharacters(in: .whitespaces) : ""
                )
            }
            var length = headers.first { $0.name == "content-length" }.flatMap { Int($0.value) } ?? 0
            if headAt.contains(responses.count) || status < 200 { length = 0 }
            let body = rest[end.upperBound...]
            guard body.count >= length else { break }
            responses.append(
                Response(status: status, headers: headers, body: String(decoding: body.prefix(length), as: UTF8.self)))
            rest = body.dropFirst(length)
        }
        return responses
    }
}
