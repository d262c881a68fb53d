import Foundation
import MnemeHTTPClient
import NIOCore
import NIOPosix

/// Downloads one file of known size from a model hub, resuming a partial download.
///
/// It never writes more than that size. The caller must verify the content.
struct FileDownload {
    private static let redirectsMax = 8
    /// The longest wait that a server may ask for. The hub's rate limits last five minutes.
    private static let waitSecondsMax = 900

    var address: HubAddress
    let byteCount: Int
    /// The partial file, open for writing.
    let file: FileHandle
    let options: ModelHub.Options
    let progress: (_ byteCount: Int) -> Void
    let waiting: (_ seconds: Int, _ reason: String) -> Void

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
                let seconds = error.waitSeconds ?? 0
                guard seconds <= Self.waitSecondsMax else {
                    throw HubError("\(error), and asks to wait \(seconds) seconds")
                }
                if seconds > 0 { waiting(seconds, error.description) }
                try await options.sleep(max(.seconds(seconds), options.pause * failures))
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
            to: source.endpoint, via: options.proxies.proxy(for: source.endpoint, isTLS: source.endpoint.trust != nil),
            on: MultiThreadedEventLoopGroup.singleton.next(),
            limits: HTTPConnection.Limits(connectTimeoutMilliseconds: 15_000)
        ).get()
        defer { connection.close() }
        let offset = try file.seekToEnd()
        var headers = [("User-Agent", "mneme"), ("Accept-Encoding", "identity")]
        if offset > 0 { headers.append(("Range", "bytes=\(offset)-")) }
        // A redirect may name any host, so only the hub's own scheme, host and port get the token.
        if let token = options.token, source.endpoint == address.endpoint {
            headers.append(("Authorization", "Bearer " + token))
        }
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
            throw failure(response, from: source)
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

    private func failure(_ response: HTTPResponse, from source: HubAddress) -> HubError {
        let status = response.status
        var error = HubError(
            "\(source.host) returned status \(status)", isTransient: status >= 500 || status == 408 || status == 429)
        error.waitSeconds = Self.waitSeconds(response)
        if status == 401 || status == 403, source.endpoint == address.endpoint {
            error.description += options.token == nil ? "; if it needs a token, set HF_TOKEN" : "; check HF_TOKEN"
        }
        return error
    }

    /// The longest wait that `Retry-After` or an exhausted quota in `RateLimit` asks for. An entry of `RateLimit` looks
    /// like `"resolvers";r=0;t=15`, where `r` is the remaining quota and `t` the seconds until it is reset.
    private static func waitSeconds(_ response: HTTPResponse) -> Int? {
        let now = response.header("date").flatMap(HTTPDate.seconds) ?? time(nil)
        let retryAfter = response.header("retry-after").flatMap { Int($0) ?? HTTPDate.seconds($0).map { $0 - now } }
        let resets = response.headers(named: "ratelimit").flatMap { $0.split(separator: ",") }.compactMap {
            entry -> Int? in
            let parameters = entry.filter { !$0.isWhitespace }.split(separator: ";")
            guard parameters.contains("r=0") else { return nil }
            return parameters.first { $0.hasPrefix("t=") }.flatMap { Int($0.dropFirst(2)) }
        }
        return (resets + [retryAfter].compactMap(\.self)).max()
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
