import JSON
import MCP
import Retry
import StoreAccess

/// Manages the resource subscriptions of a session. All of them share one position in the cluster's replicated record
/// of recent changes, so the position stays valid if a node fails.
actor SubscriptionManager {
    enum Key: Hashable {
        /// A `subscriptions/listen` request, identified by its request ID.
        case listen(JSONValue)
        /// A `resources/subscribe` subscription, identified by its URI.
        case resource(JSONValue)
    }

    private let streams: StandardStreams
    private let makeLink: @Sendable () -> NodeLink
    private var subscriptions: [Key: (request: RPCMessage, notices: ResourceSubscription)] = [:]
    private var position = JSONValue.null
    private var polling: Task<Void, Never>?

    init(streams: StandardStreams, makeLink: @escaping @Sendable () -> NodeLink) {
        self.streams = streams
        self.makeLink = makeLink
    }

    private var uris: Set<String> { Set(subscriptions.values.flatMap(\.notices.uris)) }

    /// - Returns: The final result if no resource could be subscribed to, so that the request ends at once. Otherwise
    ///   nil.
    func listen(_ request: RPCMessage, via link: NodeLink) async throws -> JSONValue? {
        let notices = try ResourceSubscription(request)
        guard !notices.uris.isEmpty else {
            await streams.send(notices.acknowledgement)
            return notices.end
        }
        try await add(.listen(request.id ?? .null), request, notices, link)
        return nil
    }

    func subscribe(_ request: RPCMessage, via link: NodeLink) async throws {
        try await add(.resource(request.parameters["uri"] ?? .null), request, ResourceSubscription(request), link)
    }

    func remove(_ key: Key) {
        subscriptions[key] = nil
        if subscriptions.isEmpty { polling?.cancel() }
    }

    /// Ends all subscriptions, and returns each open `subscriptions/listen` request with its final result.
    func endAll() -> [(RPCMessage, JSONValue)] {
        defer { for key in subscriptions.keys { remove(key) } }
        return subscriptions.values.filter(\.request.isStateless).map { ($0.request, $0.notices.end) }
    }

    private func add(_ key: Key, _ request: RPCMessage, _ notices: ResourceSubscription, _ link: NodeLink) async throws
    {
        guard subscriptions.count < ResourceSubscription.urisMax,
            uris.union(notices.uris).count <= ResourceSubscription.urisMax
        else {
            throw ResourceSubscription.tooMany
        }
        if subscriptions.isEmpty { position = try await link.call(ResourceSubscription.method, [:])["last"] ?? .null }
        // Stop any poll in flight. It does not include the new URIs, so it must not advance the position past their
        // changes.
        polling?.cancel()
        await polling?.value
        if request.isStateless { await streams.send(notices.acknowledgement) }
        subscriptions[key] = (request, notices)
        polling = Task { await poll() }
    }

    private func poll() async {
        let link = makeLink()
        while !Task.isCancelled {
            let result: JSONValue
            do {
                try await Task.sleep(for: ResourceSubscription.interval)
                result = try await link.call(
                    ResourceSubscription.method, ["after": position, "uris": .strings(uris.sorted())])
            } catch {
                // The position is unchanged, so no change is missed. The pause avoids rapid retries against a node that
                // cannot start.
                guard await Task.pause(for: .seconds(2)) else { break }
                continue
            }
            position = result["last"] ?? position
            for uri in result["updated"]?.arrayValue?.compactMap(\.stringValue) ?? [] {
                for (key, entry) in subscriptions where entry.notices.uris.contains(uri) && subscriptions[key] != nil {
                    await streams.send(entry.notices.updated(uri))
                }
            }
        }
        await link.close()
    }
}
