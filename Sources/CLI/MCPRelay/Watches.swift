import JSON
import MCP

/// Manages the resource subscriptions of a session. All of them share one position in the cluster's change stream,
/// which stays valid if a node fails.
actor Watches {
    enum Key: Hashable {
        /// A `subscriptions/listen` request, identified by its request ID.
        case listen(JSONValue)
        /// A `resources/subscribe` subscription, identified by its URI.
        case resource(JSONValue)
    }

    private let streams: StandardStreams
    private let makeLink: @Sendable () -> NodeLink
    private var watches: [Key: (request: RPCMessage, notices: Notices)] = [:]
    private var position = JSONValue.null
    private var polling: Task<Void, Never>?

    init(streams: StandardStreams, makeLink: @escaping @Sendable () -> NodeLink) {
        self.streams = streams
        self.makeLink = makeLink
    }

    private var uris: Set<String> { Set(watches.values.flatMap(\.notices.uris)) }

    /// - Returns: The final result if no resource could be subscribed to, so that the request ends at once. Otherwise
    ///   nil.
    func listen(_ request: RPCMessage, asking link: NodeLink) async throws -> JSONValue? {
        let notices = try Notices(request)
        guard !notices.uris.isEmpty else {
            await streams.send(notices.acknowledgement)
            return notices.end
        }
        try await add(.listen(request.id ?? .null), request, notices, link)
        return nil
    }

    func subscribe(_ request: RPCMessage, asking link: NodeLink) async throws {
        try await add(.resource(request.parameters["uri"] ?? .null), request, Notices(request), link)
    }

    func remove(_ key: Key) {
        watches[key] = nil
        if watches.isEmpty { polling?.cancel() }
    }

    /// Ends all subscriptions, and returns each open `subscriptions/listen` request with its final result.
    func endAll() -> [(RPCMessage, JSONValue)] {
        defer { for key in watches.keys { remove(key) } }
        return watches.values.filter(\.request.isStateless).map { ($0.request, $0.notices.end) }
    }

    private func add(_ key: Key, _ request: RPCMessage, _ notices: Notices, _ link: NodeLink) async throws {
        guard watches.count < Notices.urisMax, uris.union(notices.uris).count <= Notices.urisMax else {
            throw Notices.tooMany
        }
        if watches.isEmpty { position = try await link.ask(Notices.method, [:])["last"] ?? .null }
        // Stop any poll in flight. It does not include the new URIs, so it must not advance the position past their
        // changes.
        polling?.cancel()
        await polling?.value
        if request.isStateless { await streams.send(notices.acknowledgement) }
        watches[key] = (request, notices)
        polling = Task { await poll() }
    }

    private func poll() async {
        let link = makeLink()
        while !Task.isCancelled {
            let result: JSONValue
            do {
                try await Task.sleep(for: Notices.interval)
                result = try await link.ask(Notices.method, ["after": position, "uris": .strings(uris.sorted())])
            } catch {
                // The position is unchanged, so no change is missed. The pause avoids rapid retries against a node that
                // cannot start.
                do { try await Task.sleep(for: .seconds(2)) } catch { break }
                continue
            }
            position = result["last"] ?? position
            for uri in result["updated"]?.arrayValue?.compactMap(\.stringValue) ?? [] {
                for (key, entry) in watches where entry.notices.uris.contains(uri) && watches[key] != nil {
                    await streams.send(entry.notices.updated(uri))
                }
            }
        }
        await link.close()
    }
}
