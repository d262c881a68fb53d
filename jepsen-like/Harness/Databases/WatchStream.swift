import Client
import JSON
import NIOCore
import NIOPosix

/// One connection to `GET /api/v2/watch`.
///
/// It parses the stream itself and never reconnects, so that no client library can hide a gap or a repeat.
struct WatchStream {
    private var position: String?
    private var events: [JSONValue] = []
    private var unparsed: ArraySlice<UInt8> = []
    private var isDone = false

    /// Reads events until the time is up, the stream ends, or `isEnough` accepts the events so far. Whatever has
    /// arrived beyond that is discarded, as it is when a client crashes.
    /// - Parameter position: The position to resume from, or nil to start now.
    /// - Returns: `{"events", "position"}` if the stream opened, and `{"refused"}` for a 4xx status.
    static func read(
        _ namespace: String, after position: String?, from endpoint: Endpoint, for time: Duration,
        until isEnough: ([JSONValue]) -> Bool
    ) async -> OperationResult {
        var request = ClientRequest(method: "GET", target: "/api/v2/watch?namespace=\(namespace)")
        if let position { request.headers.append(.init("Last-Event-ID", position)) }
        var (watch, failure) = (WatchStream(), "the stream had no first block")
        do {
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let limits = HTTPConnection.Limits(connectTimeoutMilliseconds: 500)
            let connection = try await HTTPConnection.connect(to: endpoint, on: loop, limits: limits).get()
            defer { connection.close() }
            let stream = try await StreamedResponse(request.prepared(for: endpoint), on: connection)
            let begun = ContinuousClock.now
            while !watch.isDone, .now - begun < (watch.position == nil ? MnemeDatabase.requestTimeout : time) {
                let chunk = try await stream.next(within: .milliseconds(50))
                guard let response = chunk.response else { continue }
                guard response.status == 200 else {
                    let text = "\(response.status) \(response.bodyText.prefix(200))"
                    return response.status >= 500
                        ? .failed(text) : .ok(["refused": .string(text)], version: nil, index: nil)
                }
                watch.parse(response.bodyBytes, until: isEnough)
                if chunk.isLast { break }
            }
        } catch {
            failure = "\(error)"
        }
        guard let reached = watch.position else { return .failed(failure) }
        return .ok(["events": .array(watch.events), "position": .string(reached)], version: nil, index: nil)
    }

    private mutating func parse(_ bytes: [UInt8], until isEnough: ([JSONValue]) -> Bool) {
        unparsed += bytes
        while !isDone, let end = unparsed.firstRange(of: [0x0a, 0x0a]) {
            let lines = unparsed[..<end.lowerBound].split(separator: 0x0a)
            unparsed = unparsed[end.upperBound...]
            func field(_ name: String) -> [UInt8]? {
                lines.first { $0.starts(with: name.utf8) }.map { Array($0.dropFirst(name.utf8.count)) }
            }
            // An error event has no id, and the stream ends after it.
            guard let id = field("id: ") else { continue }
            position = String(decoding: id, as: UTF8.self)
            // Data that is not JSON is recorded as null, which the checker reports.
            if let data = field("data: ") { events.append(JSONValue(bytes: data) ?? .null) }
            isDone = isEnough(events)
        }
    }
}

extension MnemeDatabase {
    /// Waits until every node of a new cluster has the feature level of watches, leases, history and erasure. A node
    /// below that level may omit the agent's name from a write.
    /// - Returns: The current position of the change stream.
    @discardableResult
    static func awaitChangeStream(_ bed: TestBed) async throws(HarnessError) -> JSONValue {
        let deadline = ContinuousClock.now + .seconds(30)
        var nodeIndex = 0
        while true {
            let endpoint = bed.database.endpoint(of: nodeIndex)
            let result = await WatchStream.read("**", after: nil, from: endpoint, for: .zero) { _ in true }
            if case .ok(let body, _, _) = result, let position = body["position"] {
                nodeIndex += 1
                if nodeIndex == bed.database.initialMemberCount { return position }
            } else if await !pause(.milliseconds(100)) || ContinuousClock.now > deadline {
                throw HarnessError("\(bed.database.name(of: nodeIndex)) does not serve watches: \(result)")
            }
        }
    }
}

extension ClientRequest {
    /// Returns this request as the given agent would send it.
    func by(_ agent: String) -> ClientRequest {
        var request = self
        request.headers.append(.init("X-Agent-Id", agent))
        return request
    }
}
