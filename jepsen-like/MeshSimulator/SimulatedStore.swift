import API
import HTTPServer
import JSON
import LegacyPeer
import LocalStore
import MnemeHTTPClient
import NIOCore
import Operations
import RaftCore
import Synchronization

/// A virtual clock. Every reading is later than the previous one, as with a real nanosecond clock.
final class MeshClock: Sendable {
    private let nanoseconds = Atomic<Int64>(1_767_323_045_000_000_000)

    func now() -> Int64 { nanoseconds.wrappingAdd(1_000, ordering: .relaxed).newValue }
    func advance(milliseconds: Int) { nanoseconds.wrappingAdd(Int64(milliseconds) * 1_000_000, ordering: .relaxed) }
}

/// A bug in how Mneme takes a push, which shows that the checks of a mesh can fail.
public enum MeshBug: Sendable {
    case deletesPushedRows, ignoresPushedRemovals

    fileprivate func respond(toPush request: APIRequest, through api: MemoryAPI) async -> APIResponse {
        // The route reports a body that is not JSON.
        guard let push = try? JSONValue.parse(request.body) else { return await api.respond(to: request) }
        var request = request
        switch self {
        case .ignoresPushedRemovals:
            request.body = push.adding("deletions", .array([])).adding("archives", .array([])).encoded()
            return await api.respond(to: request)
        case .deletesPushedRows:
            let response = await api.respond(to: request)
            for id in (push["memories"]?.arrayValue ?? []).compactMap({ $0["id"]?.stringValue }) {
                _ = await api.respond(to: APIRequest(method: "DELETE", path: "/api/v1/memories/\(id)"))
            }
            return response
        }
    }
}

/// The stores of a simulated mesh: Mneme's real store behind its real API, and the model of v0.6.3.
enum SimulatedStore: Sendable {
    case mneme(LocalStore, MemoryAPI, MeshBug?)
    case legacy(LegacyNode)

    static func mneme(name: String, bug: MeshBug?, seed: UInt64, clock: MeshClock) throws -> SimulatedStore {
        let service = try LocalStore()
        let random = Mutex(SplitMix64(seed: seed))
        let operations = MemoryOperations(
            service: service,
            options: OperationOptions(clockNanoseconds: clock.now, random: { random.withLock { $0.next() } }),
            peers: FederationInfo(quorumWrites: 1, health: PeerHealth(), storeID: { name }))
        return .mneme(service, MemoryAPI(operations), bug)
    }

    func respond(_ method: String, _ target: String, body: [UInt8] = []) async -> (status: Int, body: [UInt8]) {
        switch self {
        case .legacy(let peer):
            let reply = await peer.handle(method, target, body: body)
            return (reply?.status ?? 500, reply?.body ?? [])
        case .mneme(_, let api, let bug):
            let parts = target.split(separator: "?", maxSplits: 1).map(String.init)
            let request = APIRequest(
                method: method, path: parts[0], rawQuery: parts.dropFirst().first,
                headers: APIHeaders([("content-type", "application/json")]), body: body)
            if let bug, request.path == "/api/v1/sync/push" {
                let response = await bug.respond(toPush: request, through: api)
                return (response.status, response.body)
            }
            let response = await api.respond(to: request)
            return (response.status, response.body)
        }
    }

    func httpResponse(_ response: (status: Int, body: [UInt8])) -> HTTPResponse {
        var head = "HTTP/1.1 \(response.status) -\r\n"
        if case .mneme = self { head += "x-mneme-applied-index: 1\r\n" }
        return HTTPResponse(
            status: response.status, head: ByteBuffer(string: head + "\r\n"), body: ByteBuffer(bytes: response.body))
    }

    /// Returns what a v0.6.3 node pushes for its latest writes.
    func takePushes() -> [JSONValue] { if case .legacy(let node) = self { node.takePushes() } else { [] } }

    func json(_ method: String, _ target: String, _ body: JSONValue? = nil) async -> (status: Int, json: JSONValue) {
        let response = await respond(method, target, body: body?.encoded() ?? [])
        // Some error bodies are plain text, and the status code is enough for those.
        return (response.status, (try? JSONValue.parse(response.body)) ?? .null)
    }

    /// Returns the rows updated after the timestamp `since`, or all live rows if it is empty.
    func rows(since: String = "") async -> [JSONValue] {
        let escaped = since.map { $0 == "+" ? "%2B" : String($0) }.joined()
        return await json("GET", "/api/v1/sync/since?limit=10000&since=\(escaped)").json["memories"]?.arrayValue ?? []
    }
}
