import HTTPServer
import JSON
import Operations
import Synchronization

/// A complete response.
struct Reply {
    var status: Int
    var headers: APIHeaders
    var body: [UInt8]

    var text: String { String(decoding: body, as: UTF8.self) }

    /// Returns the document of a route or a tool, or nil if the request was refused.
    func result() throws -> JSONValue? {
        guard status < 300 else { return nil }
        let document = try JSONValue.parse(body)
        guard document["jsonrpc"] != nil else { return document }
        guard let result = document["result"], result["isError"] != true else { return nil }
        return try result.list("content").first.map { try JSONValue.parse($0.string("text")) } ?? result
    }
}

/// A new store with the agents' keys, whose time and ids follow from the steps.
struct Connection {
    private final class Inputs: Sendable {
        let state = Mutex((step: 0, draws: UInt64(0), seconds: Int64(1_767_225_600)))

        var nanoseconds: Int64 { state.withLock { $0.seconds * 1_000_000_000 + Int64($0.step) * 1_000_000 } }

        /// Makes ids that begin with the decimal number of their step.
        func draw() -> UInt64 {
            state.withLock { state in
                state.draws += 1
                return (UInt64(String(state.step), radix: 16) ?? 0) << 48 | state.draws << 32
            }
        }
    }

    private final class Body: Sendable { let bytes = Mutex<[UInt8]>([]) }

    let store: any StoreUnderTest
    /// The position from which a watch sees every change.
    private(set) var start = ""
    private let inputs = Inputs()

    init(to type: any StoreUnderTest.Type) async throws {
        let options = OperationOptions(
            clockNanoseconds: { [inputs] in inputs.nanoseconds }, random: { [inputs] in inputs.draw() })
        store = try await type.init(options: options)
        for agent in Agent.allCases {
            _ = try await require(
                Request("key", "POST", "/cluster/v1/keys", agent.key), by: agent == .root ? nil : .root)
        }
        start = try await send(Request("list", "GET", "/api/v1/memories"), by: .root).headers["x-mneme-position"] ?? ""
        // With a change in every namespace, no watch has to wait for its first event.
        for namespace in Agent.namespaces {
            let record: JSONValue = ["space": .space(namespace), "key": "first"]
            let steps: JSONValue = [record.adding("op", "put").adding("value", 0), record.adding("op", "delete")]
            _ = try await require(Request("records", "POST", "/api/v2/write", ["steps": steps]))
        }
    }

    func begin(step: Int) { inputs.state.withLock { ($0.step, $0.draws) = (step, 0) } }
    func wait(seconds: Int64) { inputs.state.withLock { $0.seconds += seconds } }

    func time(inSeconds seconds: Int64 = 0) -> String {
        Timestamp.text(nanoseconds: Timestamp.adding(seconds: seconds, to: inputs.nanoseconds))
    }

    func send(_ request: Request, by agent: Agent?) async throws -> Reply {
        var headers = APIHeaders(request.headers)
        headers["x-api-key"] = agent?.secret
        if request.body != nil { headers["content-type"] = "application/json" }
        let parts = request.target.utf8.split(separator: UInt8(ascii: "?")).map { String(decoding: $0, as: UTF8.self) }
        let response = await store.respond(
            to: APIRequest(
                method: request.method, path: parts[0], rawQuery: parts.dropFirst().first, headers: headers,
                body: request.body?.encoded() ?? []))
        let rest = Body()
        let writer = BodyWriter { piece in
            rest.bytes.withLock { $0 += piece }
            if response.headers["content-type"] == "text/event-stream" { throw CancellationError() }
        }
        do { try await response.stream?(writer) } catch is CancellationError {
            // An event stream has no end, and its first page has all changes so far.
        }
        return Reply(
            status: response.status, headers: response.headers, body: response.body + rest.bytes.withLock { $0 })
    }

    /// Returns the document of a request that must succeed.
    func require(_ request: Request, by agent: Agent? = .root) async throws -> JSONValue {
        let reply = try await send(request, by: agent)
        guard let result = try reply.result() else { throw Violation("\(request.name) fails", reply.text) }
        return result
    }
}
