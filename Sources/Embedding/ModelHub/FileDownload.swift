import Foundation
/// Brings the bytes of one file of known size from a hub to the disk, going on where an earlier try ended.
///
/// It never writes more than that size. Whether the bytes are the right ones is for the caller to check.
import MnemeHTTPClient
import NIOCore
import NIOPosix

struct FileDownload {
    private static let redirectsMax = 8

    var address: HubAddress
    let byteCount: Int
    /// What has come so far; open for writing.
    let file: FileHandle
    let options: ModelHub.Options
    let progress: (_ byteCount: Int) -> Void

    /// - Throws: `HubError`, or what the disk says. The bytes that have come stay in the file.
    func run() async throws {
        if try file.seekToEnd() > byteCount { try file.truncate(atOffset: 0) }
        var furthest = try file.seekToEnd()
        var failures = 0
        while try file.seekToEnd() < byteCount {
            do {
                try await attempt()
            } catch let error as HubError where error.isPassing {
                // A line that breaks again and again is good enough as long as it gets further.
                let reached = try file.seekToEnd()
                failures = reached > furthest ? 1 : failures + 1
                furthest = max(furthest, reached)
                guard failures < options.attemptsMax else { throw error }
                try await Task.sleep(for: options.pause * failures)
            }
        }
    }

    /// Always begins at the hub, because the address that it redirects to is valid for a short time only.
    private func attempt() async throws {
        var place = address
        for _ in 0...Self.redirectsMax {
            do {
                guard let next = try await ask(place) else { return }
                place = next
            } catch let error as ExchangeError {
                let isRefusal = if case .tlsRefused = error { true } else { false }
                throw HubError("\(place.host): \(error)", isPassing: !isRefusal)
            }
        }
        throw HubError("\(address.host) redirects more than \(Self.redirectsMax) times")
    }

    /// - Returns: where to ask instead, or nil when the file is complete.
    private func ask(_ place: HubAddress) async throws -> HubAddress? {
        let connection = try await HTTPConnection.connect(
            to: place.endpoint, on: MultiThreadedEventLoopGroup.singleton.next(),
            limits: HTTPConnection.Limits(connectTimeoutMilliseconds: 15_000)
        ).get()
        defer { connection.close() }
        let offset = try file.seekToEnd()
        var headers = [("User-Agent", "mneme"), ("Accept-Encoding", "identity")]
        if offset > 0 { headers.append(("Range", "bytes=\(offset)-")) }
        let request = HTTPRequest(method: "GET", target: place.target, host: place.host, headers: headers)
        let stream = try await StreamedResponse(request, on: connection)
        var (response, isLast) = try await next(of: stream)
        switch response.status {
        case 301, 302, 303, 307, 308:
            return try place.following(response.header("location"))
        case 404:
            throw HubError("\(place.host) answers 404", isMissing: true)
        case 200:
            // A server need not know ranges.
            try file.truncate(atOffset: 0)
        case 206 where response.header("content-range")?.hasPrefix("bytes \(offset)-") == true:
            break
        default:
            let isPassing = response.status >= 500 || response.status == 408 || response.status == 429
            throw HubError("\(place.host) answers \(response.status)", isPassing: isPassing)
        }
        var written = Int(try file.seekToEnd())
        while true {
            written += response.body.readableBytes
            guard written <= byteCount else { throw try wrongSize(from: place) }
            try file.write(contentsOf: response.bodyBytes)
            progress(written)
            if isLast { break }
            (response, isLast) = try await next(of: stream)
        }
        if written == byteCount { return nil }
        if response.status == 200, response.header("content-length") != nil { throw try wrongSize(from: place) }
        throw HubError("\(place.host) sent only \(written) of \(byteCount) bytes", isPassing: true)
    }

    /// Such as the page of a network that wants a login: nothing of it is worth keeping.
    private func wrongSize(from place: HubAddress) throws -> HubError {
        try file.truncate(atOffset: 0)
        return HubError("\(place.host) sends something else than the \(byteCount) bytes of this file")
    }

    private func next(of stream: StreamedResponse) async throws -> (response: HTTPResponse, isLast: Bool) {
        try Task.checkCancellation()
        let piece = try await stream.next(within: .milliseconds(options.silenceMillisecondsMax))
        guard let response = piece.response, piece.isLast || response.body.readableBytes > 0 else {
            throw ExchangeError.timedOut(afterMilliseconds: options.silenceMillisecondsMax)
        }
        return (response, piece.isLast)
    }
}
