import Foundation
import MnemeHTTPClient
import NIOCore
import NIOPosix

/// Downloads one file of known size from a model hub, resuming a partial download.
///
/// It never writes more than that size. The caller must verify the content.
struct FileDownload {
    private static let redirectsMax = 8

    var address: HubAddress
    let byteCount: Int
    /// The partial file, open for writing.
    let file: FileHandle
    let options: ModelHub.Options
    let progress: (_ byteCount: Int) -> Void

    /// Downloads the rest of the file, retrying transient failures.
    /// - Throws: `HubError` or a file system error. The bytes received so far stay in the file.
    func run() async throws {
        if try file.seekToEnd() > byteCount { try file.truncate(atOffset: 0) }
        var furthest = try file.seekToEnd()
        var failures = 0
        while try file.seekToEnd() < byteCount {
            do {
                try await attempt()
            } catch let error as HubError where error.isTransient {
                // Reset the failure count after progress, so that an unreliable connection can still finish.
                let reached = try file.seekToEnd()
                failures = reached > furthest ? 1 : failures + 1
                furthest = max(furthest, reached)
                guard failures < options.attemptsMax else { throw error }
                try await Task.sleep(for: options.pause * failures)
            }
        }
    }

    /// Makes one attempt. It always starts at the hub, because redirect URLs expire quickly.
    private func attempt() async throws {
        var current = address
        for _ in 0...Self.redirectsMax {
            do {
                guard let next = try await download(current) else { return }
                current = next
            } catch let error as ExchangeError {
                let isRefusal = if case .tlsRefused = error { true } else { false }
                throw HubError("\(current.host): \(error)", isTransient: !isRefusal)
            }
        }
        throw HubError("\(address.host) redirects more than \(Self.redirectsMax) times")
    }

    /// Requests the rest of the file and appends the response body.
    /// - Returns: The redirect target, or nil when the file is complete.
    private func download(_ source: HubAddress) async throws -> HubAddress? {
        let connection = try await HTTPConnection.connect(
            to: source.endpoint, on: MultiThreadedEventLoopGroup.singleton.next(),
            limits: HTTPConnection.Limits(connectTimeoutMilliseconds: 15_000)
        ).get()
        defer { connection.close() }
        let offset = try file.seekToEnd()
        var headers = [("User-Agent", "mneme"), ("Accept-Encoding", "identity")]
        if offset > 0 { headers.append(("Range", "bytes=\(offset)-")) }
        let request = HTTPRequest(method: "GET", target: source.target, host: source.host, headers: headers)
        let stream = try await StreamedResponse(request, on: connection)
        var (response, isLast) = try await next(of: stream)
        switch response.status {
        case 301, 302, 303, 307, 308:
            return try source.following(response.header("location"))
        case 404:
            throw HubError("\(source.host) returned status 404", isMissing: true)
        case 200:
            // The server ignored the range and sends the whole file.
            try file.truncate(atOffset: 0)
        case 206 where response.header("content-range")?.hasPrefix("bytes \(offset)-") == true:
            break
        default:
            let isTransient = response.status >= 500 || response.status == 408 || response.status == 429
            throw HubError("\(source.host) returned status \(response.status)", isTransient: isTransient)
        }
        var written = Int(try file.seekToEnd())
        while true {
            written += response.body.readableBytes
            guard written <= byteCount else { throw try wrongSize(from: source) }
            try file.write(contentsOf: response.bodyBytes)
            progress(written)
            if isLast { break }
            (response, isLast) = try await next(of: stream)
        }
        if written == byteCount { return nil }
        if response.status == 200, response.header("content-length") != nil { throw try wrongSize(from: source) }
        throw HubError("\(source.host) sent only \(written) of \(byteCount) bytes", isTransient: true)
    }

    /// Discards the partial file and returns an error. The response was some other content, such as a captive portal's
    /// login page.
    private func wrongSize(from source: HubAddress) throws -> HubError {
        try file.truncate(atOffset: 0)
        return HubError("\(source.host) sent a response that does not match the file's size of \(byteCount) bytes")
    }

    private func next(of stream: StreamedResponse) async throws -> (response: HTTPResponse, isLast: Bool) {
        try Task.checkCancellation()
        let chunk = try await stream.next(within: .milliseconds(options.idleTimeoutMilliseconds))
        guard let response = chunk.response, chunk.isLast || response.body.readableBytes > 0 else {
            throw ExchangeError.timedOut(afterMilliseconds: options.idleTimeoutMilliseconds)
        }
        return (response, chunk.isLast)
    }
}
