// Following a cluster's changes, across the failures of its nodes.

import JSON
import NIOCore

/// One committed change.
public struct MemoryChange: Hashable, Sendable {
    /// The position after this change, from which a later watch can resume.
    public var position: String
    /// For a memory: `stored`, `deleted`, `archived`, `restored`, `expired`, `purged` or `erased`. Other kinds concern
    /// links, approvals and standards. `recordPut` and `recordDeleted` have `space` and `key` in `document`.
    public var kind: String
    public var id: String
    public var namespace: String?
    public var title: String?
    public var agentID: String?
    /// The log index of the change. After a write, it is the memory's version.
    public var version: Int
    /// The complete JSON event.
    public var document: JSONObject
}

extension MemoryClient {
    /// Opens a watch. It returns every change after its start that the caller may see, once and in order.
    /// - Parameters:
    ///   - namespace: A namespace, `NAME/**` for a subtree, or nil for all.
    ///   - position: The position of a change or of a `MemoryPage`. If nil, the watch starts during this call.
    ///   - asAgent: The viewing namespace, as in `MemoryFilter`.
    /// - Throws: `ClientError.refused` with status 410 if the changes after `position` cannot be served. List again.
    public func watch(
        namespace: String? = nil, after position: String? = nil, asAgent: String? = nil
    ) async throws(ClientError) -> MemoryWatch {
        var query = QueryString()
        query.add("namespace", namespace)
        query.add("as_agent", asAgent)
        let watch = MemoryWatch(self, query: query, position: position ?? "", first: preferred)
        try await watch.connect(isResuming: false)
        return watch
    }
}

/// The changes of a cluster, for one task to iterate over. If its node fails, the watch resumes on another.
///
/// It has its own connection, which is read only as fast as the changes are consumed and closes with the watch.
public actor MemoryWatch: AsyncSequence, AsyncIteratorProtocol {
    /// A node sends progress every 10 s, so one that is silent for this long has failed.
    private static let silenceMax = Duration.seconds(25)
    /// How long to wait for data before checking for cancellation.
    private static let pollTime = TimeAmount.milliseconds(250)
    private static let blockBytesMax = 1 << 20

    /// The position after everything that was returned so far. It also advances while the namespace is quiet.
    public private(set) var position: String

    private let client: MemoryClient
    private let query: QueryString
    private var endpointIndex: Int
    private var open: (connection: HTTPConnection, stream: StreamedResponse)?
    private var unparsed: ArraySlice<UInt8> = []
    private var isIterating = false

    fileprivate init(_ client: MemoryClient, query: QueryString, position: String, first: Int) {
        self.client = client
        self.query = query
        self.position = position
        endpointIndex = first
    }

    deinit { open?.connection.close() }

    public nonisolated func makeAsyncIterator() -> MemoryWatch { self }

    /// Waits for the next change. Returns nil only if the task is cancelled.
    /// - Throws: `ClientError.refused` as `MemoryClient.watch` does, or `allEndpointsFailed` if no node served the
    ///   watch within the call timeout. Calling it again then resumes from `position`.
    public func next() async throws(ClientError) -> MemoryChange? {
        guard !isIterating else { throw .invalidRequest("a watch can be iterated by only one task at a time") }
        isIterating = true
        defer { isIterating = false }
        while !Task.isCancelled {
            if let block = takeBlock() {
                if let change = try change(in: block) { return change }
            } else if open == nil {
                do throws(ClientError) { try await connect(isResuming: true) } catch {
                    if error != .cancelled { throw error }
                }
            } else if await !receive() {
                disconnect()
                await pause()
            }
        }
        return nil
    }

    // MARK: Events

    private func takeBlock() -> ArraySlice<UInt8>? {
        guard let end = unparsed.firstRange(of: [0x0a, 0x0a]) else { return nil }
        defer { unparsed = unparsed[end.upperBound...] }
        return unparsed[..<end.lowerBound]
    }

    /// Advances the position past a block and returns its change, if it has one. An error event has no id and is
    /// skipped: the stream ends after it, and the next node either serves the watch or refuses it with a status.
    private func change(in block: ArraySlice<UInt8>) throws(ClientError) -> MemoryChange? {
        func field(_ start: String) -> ArraySlice<UInt8>? {
            block.split(separator: 0x0a).first { $0.starts(with: start.utf8) }?.dropFirst(start.utf8.count)
        }
        guard let after = field("id: ").map({ String(decoding: $0, as: UTF8.self) }) else { return nil }
        guard let data = field("data: ") else {
            position = after
            return nil
        }
        // Malformed JSON is reported like a missing field.
        guard let document = (try? JSONValue.parse(Array(data)))?.objectValue, let id = document["id"]?.stringValue,
            let kind = document["kind"]?.stringValue, let version = document["version"]?.integerValue
        else {
            let endpoint = client.endpoints[endpointIndex]
            disconnect()
            throw .unexpectedAnswer(endpoint: endpoint, reason: "an event is not a change")
        }
        position = after
        return MemoryChange(
            position: after, kind: kind, id: id, namespace: document["namespace"]?.stringValue,
            title: document["title"]?.stringValue, agentID: document["agent_id"]?.stringValue, version: version,
            document: document)
    }

    // MARK: The connection

    /// Appends the stream's next bytes to `unparsed`. Returns false if the stream has ended or failed.
    private func receive() async -> Bool {
        let deadline = ContinuousClock.now + Self.silenceMax
        while let open, unparsed.count < Self.blockBytesMax, ContinuousClock.now < deadline, !Task.isCancelled {
            let chunk: StreamedResponse.Chunk
            // The caller reconnects, and reports it if that fails too.
            do { chunk = try await open.stream.next(within: Self.pollTime) } catch { return false }
            if let bytes = chunk.response?.bodyBytes, !bytes.isEmpty {
                unparsed = ArraySlice(Array(unparsed) + bytes)
                return true
            }
            if chunk.isLast { break }
        }
        return false
    }

    private func disconnect() {
        open.take()?.connection.close()
        unparsed = []
        endpointIndex = (endpointIndex + 1) % client.endpoints.count
    }

    /// Cancellation only shortens the pause, because the callers check for it.
    private func pause() async {
        // The sleep fails only if the task is cancelled.
        do { try await Task.sleep(for: .milliseconds(client.options.roundPauseMilliseconds)) } catch { return }
    }

    /// Tries the endpoints in rounds until one serves the watch or the call timeout ends.
    /// - Parameter isResuming: Whether the watch was served before, so that it is worth waiting for nodes to restart.
    fileprivate func connect(isResuming: Bool) async throws(ClientError) {
        let deadline = ContinuousClock.now + .milliseconds(client.options.callTimeoutMilliseconds)
        while true {
            var failures: [EndpointFailure] = []
            var isHopeless = !isResuming && client.options.givesUpWhenNobodyListens
            for _ in client.endpoints {
                let endpoint = client.endpoints[endpointIndex]
                guard let attempt = try await attempt(endpoint) else { return }
                disconnect()
                guard !Task.isCancelled else { throw .cancelled }
                switch attempt {
                case .failed(let failure, _, let isPersistent, _):
                    failures.append(failure)
                    isHopeless = isHopeless && isPersistent
                case .answered(let response):
                    let status = response.status
                    let message = ErrorText.message(of: response)
                    guard status == 404 || status >= 500 || (status == 429 && isResuming) else {
                        throw .refused(endpoint: endpoint, status: status, message: message)
                    }
                    failures.append(EndpointFailure(endpoint: endpoint, reason: message, isConnectFailure: false))
                }
            }
            if isHopeless || deadline <= .now { throw .allEndpointsFailed(failures, mayHaveTakenEffect: nil) }
            await pause()
        }
    }

    /// Opens the stream and reads its first block, which holds the starting position.
    /// - Returns: Nil if that succeeded, and otherwise the node's response or the failure.
    private func attempt(_ endpoint: Endpoint) async throws(ClientError) -> Attempt? {
        var query = query
        query.add("after", position.isEmpty ? nil : position)
        let request = ClientRequest(method: "GET", target: "/api/v2/watch" + query.text)
        let message = try await client.prepared(request, for: endpoint)
        let options = client.options
        let timeout = Swift.min(
            options.attemptTimeoutMilliseconds, options.callTimeoutMilliseconds / Int64(client.endpoints.count))
        let deadline = ContinuousClock.now + .milliseconds(timeout)
        var limits = options.limits
        limits = limits.capped(atMilliseconds: timeout)
        do {
            let connection = try await HTTPConnection.connect(to: endpoint, on: client.eventLoop, limits: limits).get()
            let stream = try await StreamedResponse(message, on: connection)
            open = (connection, stream)
            while ContinuousClock.now < deadline, unparsed.count < Self.blockBytesMax, !Task.isCancelled {
                let chunk = try await stream.next(within: Self.pollTime)
                guard var response = chunk.response else { continue }
                unparsed += response.bodyBytes
                if response.status == 200, response.isFromMneme, let block = takeBlock() {
                    _ = try change(in: block)
                    return nil
                }
                guard chunk.isLast else { continue }
                response.body = ByteBuffer(bytes: unparsed)
                return Attempt(response, to: request, from: endpoint)
            }
            return Attempt(.timedOut(afterMilliseconds: timeout), at: endpoint)
        } catch {
            return Attempt(error as? ExchangeError ?? .connectFailed("\(error)"), at: endpoint)
        }
    }
}
