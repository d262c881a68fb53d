import Client
import HistoryCheckers
import JSON
import NIOCore

/// Tells one lie about the requests that pass through `LyingProxy`, and counts how often.
///
/// It changes what the nodes store, so the replicas still agree with each other. Only a revived proposal needs a false
/// response, because no request can reopen one.
actor Liar {
    /// An object whose addition was acknowledged.
    private struct Object {
        var addition: ObservedChange
        var version: UInt64?
        var isRemoved = false
        var isToBeRepeated = false
        var changed = ContinuousClock.now
    }

    private let lie: Lie
    private let access: ClientAccess
    private var objects: [String: Object] = [:]
    private var usedKeys: Set<String?> = []
    /// The acknowledgements that no node gave, by idempotency key, so that a retry gets the same.
    private var invented: [String?: HTTPResponse] = [:]
    private var revivedProposal: JSONValue?
    private var opportunityCount = 0
    /// The number of requests and objects that the lie has affected.
    private(set) var toldCount = 0

    /// - Parameter access: The nodes themselves.
    init(_ lie: Lie, _ access: ClientAccess) {
        self.lie = lie
        self.access = access
    }

    /// - Returns: The response for the client, or nil if the node gave none.
    func respond(to request: ClientRequest, through node: NodeConnection) async -> HTTPResponse? {
        if let response = invented[request.idempotencyKey] { return response }
        guard let change = ObservedChange(request), change.kind == lie.kind,
            usedKeys.insert(request.idempotencyKey).inserted || request.idempotencyKey == nil
        else { return await send(request, node).map(showingRevivedProposal) }
        let isChosen = change.effect == (lie.action == .delayed ? .remove : .add) && takeOpportunity()
        switch lie.action {
        case .dropped where isChosen:
            return acknowledge(change)
        case .altered where isChosen:
            toldCount += 1
            return await send(change.altered, node)
        case .refused where isChosen:
            let response = await send(request, node)
            guard let status = response?.status, status < 300 else { return response }
            toldCount += 1
            return Self.response(["error": "no leader"], status: 503)
        case .delayed where isChosen:
            Task { if await pause(.seconds(1)) { await send(request) } }
            return acknowledge(change)
        default:
            let response = await send(request, node)
            if let response, response.status < 300 { await record(change, response, isChosen: isChosen) }
            return response
        }
    }

    private func acknowledge(_ change: ObservedChange) -> HTTPResponse {
        let response = Self.response(change.acknowledgement)
        if let key = change.request.idempotencyKey { invented[key] = response }
        toldCount += 1
        return response
    }

    private func takeOpportunity() -> Bool {
        defer { opportunityCount += 1 }
        return !lie.isRare || opportunityCount % Lie.rareInterval == 2
    }

    private func record(_ change: ObservedChange, _ response: HTTPResponse, isChosen: Bool) async {
        let body = JSONValue(bytes: response.bodyBytes)
        guard let name = change.object ?? (body?["pending_id"] ?? body?["id"])?.stringValue else { return }
        let earlier = objects[name]
        if change.effect == .add {
            objects[name] = Object(addition: change, isToBeRepeated: isChosen && lie.action == .repeated)
        } else {
            objects[name]?.isToBeRepeated = false
        }
        objects[name]?.isRemoved = change.effect == .remove || body?["executed"] == true
        objects[name]?.changed = .now
        if let version = MnemeDatabase.version(response) { objects[name]?.version = version }
        guard let earlier, earlier.isToBeRepeated, earlier.addition.request != change.request else { return }
        if await send(earlier.addition.unkeyed) != nil { toldCount += 1 }
    }

    // MARK: A single object

    /// Loses or revives one object, as soon as there is a suitable one. Other lies need no such call.
    func affectOneObject() async {
        while lie.action.isOnce, toldCount == 0, await pause(.milliseconds(50)) {
            let candidates = objects.filter { $0.value.isRemoved == (lie.action == .revived) }
            guard let (name, object) = candidates.min(by: { $0.value.changed < $1.value.changed }) else { continue }
            objects[name] = nil
            if lie.action == .lost ? await lose(name, object) : await revive(name, object) { toldCount += 1 }
        }
    }

    private func lose(_ name: String, _ object: Object) async -> Bool {
        var removal = object.addition.unkeyed
        removal.method = "DELETE"
        switch lie.kind {
        case .memories: removal = ClientRequest(method: "DELETE", target: "/api/v1/memories/\(name)")
        case .links: break
        case .policies: removal.body = nil
        case .approvals:
            // Only a decided request can be removed.
            await send(access.request(.post("/api/v1/pending/\(name)/reject", [:]), by: "ada"))
            removal = ClientRequest(method: "DELETE", target: "/api/v2/pending/\(name)")
        }
        let response = await send(removal)
        return ["deleted", "cleared", "removed"].contains { response?[$0] == true }
    }

    private func revive(_ name: String, _ object: Object) async -> Bool {
        switch lie.kind {
        case .memories:
            guard let version = object.version else { return false }
            return await send(.post("/api/v2/memories/\(name)/revert", ["version": .number(version)])) != nil
        case .links, .policies:
            // The responses to concurrent changes may have come out of order, so the object may exist.
            guard await isAbsent(object.addition) else { return false }
            return await send(object.addition.unkeyed) != nil
        case .approvals:
            revivedProposal = .string(name)
            return true
        }
    }

    private func isAbsent(_ addition: ObservedChange) async -> Bool {
        guard let source = addition.body["source_id"]?.stringValue else {
            return await send(ClientRequest(method: "GET", target: addition.request.target))?["standard_id"] == .null
        }
        let response = await send(ClientRequest(method: "GET", target: "/api/v1/links/\(source)"))
        return response.flatMap(LinkChanges.shown)?.arrayValue?.contains(addition.body) == false
    }

    private func showingRevivedProposal(_ response: HTTPResponse) -> HTTPResponse {
        guard let revivedProposal, let body = JSONValue(bytes: response.bodyBytes),
            let rows = body["pending"]?.arrayValue
        else { return response }
        let shown = rows.map { $0["id"] == revivedProposal ? $0.adding("status", "pending") : $0 }
        return Self.response(body.adding("pending", .array(shown)))
    }

    // MARK: Requests

    private func send(_ request: ClientRequest, _ node: NodeConnection) async -> HTTPResponse? {
        guard case .response(let response) = await MnemeDatabase.exchange(request, on: node) else { return nil }
        return response
    }

    /// Sends a request of the proxy's own, and returns the body of a successful response.
    @discardableResult
    private func send(_ request: ClientRequest) async -> JSONValue? {
        await access.connection(to: Int.random(in: access.endpoints.indices)).json(request)
    }

    private static func response(_ body: JSONValue, status: Int = 200) -> HTTPResponse {
        HTTPResponse(status: status, head: ByteBuffer(), body: ByteBuffer(bytes: body.encoded()))
    }
}
