import JSON
import MnemeHTTPClient
import Synchronization

/// One HTTP request to a peer's sync API.
package struct PeerRequest: Sendable {
    package var method: String
    /// The path and query, relative to the peer's base URL.
    package var target: String
    package var body: [UInt8] = []
    /// The `Idempotency-Key` header. As in ai-memory v0.6.3 it is the item's id, which may contain non-ASCII
    /// characters.
    var key: String?
    var timeoutMilliseconds: Int64 = 0
}

/// Sends requests to one peer. From the responses it learns the kind of store and adapts its request timeout.
package final class PeerClient: Sendable {
    /// Sends one request. The server uses `PeerConnection`, and the federation simulator supplies its own.
    package typealias Transport = @Sendable (PeerRequest) async throws(ExchangeError) -> HTTPResponse

    enum Kind: Hashable {
        case unknown
        /// A node of v0.6.3.
        case legacy
        /// A Mneme store. The id is nil for earlier releases and for stores that have no peers configured.
        case mneme(storeID: String?)

        var isMneme: Bool { if case .mneme = self { true } else { false } }
        /// The id by which the peer's own changes can be recognized here.
        var storeID: String? { if case .mneme(let storeID) = self { storeID } else { nil } }
    }

    /// The range of the adaptive request timeout. A request that times out is sent again, so a fixed short timeout
    /// would never let a slow peer finish. The timeout therefore starts above the quorum timeout and doubles after each
    /// timeout. The upper bound lets a peer that dropped a request catch up within a minute of recovering.
    private static let timeoutMilliseconds: ClosedRange<Int64> = 4_000...45_000
    /// Extra timeout per item, because v0.6.3 commits the items of a push one by one.
    private static let itemMilliseconds: Int64 = 20

    private let transport: Transport
    private let timeoutMin: Int64
    private let state: Mutex<(kind: Kind, timeout: Int64)>

    /// Creates a client whose request timeout is at least twice `quorumTimeoutMilliseconds`.
    package init(quorumTimeoutMilliseconds: Int64, transport: @escaping Transport) {
        self.transport = transport
        timeoutMin = max(Self.timeoutMilliseconds.lowerBound, 2 * quorumTimeoutMilliseconds)
        state = Mutex((.unknown, timeoutMin))
    }

    var kind: Kind { state.withLock { $0.kind } }

    func push(_ body: [UInt8], key: String?, itemsCount: Int) async throws(ExchangeError) -> HTTPResponse {
        let extra = Int64(itemsCount) * Self.itemMilliseconds
        let response = try await send(
            PeerRequest(method: "POST", target: "/api/v1/sync/push", body: body, key: key), extraMilliseconds: extra)
        if response.status == 200, case .mneme = kind {
            // Another store can take over the address.
            let storeID = response.json?["store_id"]?.stringValue
            if kind != .mneme(storeID: storeID) { setKind(.unknown) }
        }
        return response
    }

    /// - Parameter extraMilliseconds: added to the timeout, for a large page.
    /// - Returns: the response of `GET /sync/since`, and its JSON if it is a page.
    func rows(
        query: String, extraMilliseconds: Int64
    ) async throws(ExchangeError) -> (response: HTTPResponse, page: JSONValue?) {
        let response = try await send(
            PeerRequest(method: "GET", target: "/api/v1/sync/since?\(query)"), extraMilliseconds: extraMilliseconds)
        guard response.status == 200, let page = response.json, page["memories"]?.arrayValue != nil else {
            return (response, nil)
        }
        // Detect the kind of store from the body, since a proxy may drop headers. Only Mneme returns `after_id`.
        setKind(page["after_id"] == nil ? .legacy : .mneme(storeID: page["store_id"]?.stringValue))
        return (response, page)
    }

    /// Reads from a client route. This leaves the timeout as it is, because a push may be much slower than a read.
    func get(_ target: String) async throws(ExchangeError) -> HTTPResponse {
        let timeout = state.withLock { $0.timeout }
        return try await transport(PeerRequest(method: "GET", target: target, timeoutMilliseconds: timeout))
    }

    private func setKind(_ kind: Kind) { state.withLock { $0.kind = kind } }

    private func send(_ request: PeerRequest, extraMilliseconds: Int64) async throws(ExchangeError) -> HTTPResponse {
        var request = request
        let timeout = state.withLock { $0.timeout }
        request.timeoutMilliseconds = timeout + extraMilliseconds
        let start = ContinuousClock.now
        do {
            let response = try await transport(request)
            setTimeout(2 * Int64((ContinuousClock.now - start) / .milliseconds(1)))
            return response
        } catch {
            if case .timedOut = error { setTimeout(2 * timeout) }
            throw error
        }
    }

    private func setTimeout(_ milliseconds: Int64) {
        state.withLock { $0.timeout = max(timeoutMin, min(milliseconds, Self.timeoutMilliseconds.upperBound)) }
    }
}

extension HTTPResponse {
    /// The parsed body, or nil if it is not JSON.
    var json: JSONValue? {
        // A proxy may respond with a page, so callers must handle its absence.
        do throws(JSONError) { return try JSONValue.parse(bodyBytes) } catch { return nil }
    }
}
