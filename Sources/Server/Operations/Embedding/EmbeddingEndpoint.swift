import Foundation
import JSON
import MnemeHTTPClient
import NIOCore
import NIOPosix
import Synchronization
import Version

/// Sends single requests to `POST /embeddings` of an OpenAI-compatible API, over kept connections.
///
/// An administrator chooses the endpoint, but the node's operator decides where texts and the key may go: texts to this
/// machine and to the endpoints in `MNEME_EMBEDDING_ENDPOINT`, and the key only to the first of those.
final class EmbeddingEndpoint: Sendable {
    typealias Access = (url: ModelAPIURL, key: ModelAPIKey?)

    /// The vectors of one request.
    struct Answer: Sendable {
        /// The model that the response names.
        var name: String?
        var dimension = 0
        /// Unit vectors in the order of the inputs. Nil for one that is zero or not finite.
        var vectors: [[Float]?] = []
    }

    static let endpointVariable = "MNEME_EMBEDDING_ENDPOINT"
    static let keyVariable = "MNEME_EMBEDDING_KEY"
    /// The text whose vector identifies a model. Chosen models store that vector, so the text must never change.
    static let fingerprintText = "The harbour office moved 3 meetings to Friday, because the database was slow."
    private static let responseBytesMax = 64 << 20
    private static let userAgent = "mneme/\(productVersion)"
    /// Firewalls drop idle connections without notice, and a request on such a connection would time out.
    private static let idleTimeMax = Duration.seconds(60)

    private struct State {
        /// The URL and the key, once they have been checked against the environment.
        var access: Access?
        var asksForBase64 = true
        /// Each event loop has its own connections, so that a request stays on its thread.
        var idle: [ObjectIdentifier: [(connection: KeptConnection, since: ContinuousClock.Instant)]] = [:]
        var isClosed = false
    }

    private let url: String
    private let name: String
    private let environment: [String: String]
    private let state = Mutex(State())

    init(url: String, name: String, environment: [String: String]) {
        self.url = url
        self.name = name
        self.environment = environment
    }

    /// Embeds only `fingerprintText`, so that a failure is the endpoint's own. It first reads the key again.
    func fingerprint(within time: Duration) async throws(EndpointFailure) -> Answer {
        let deadline = ContinuousClock.now + time
        let inputs = [Self.fingerprintText]
        do { return try await embed(inputs, isCheck: true, within: time) } catch {
            guard case .rejected(let status) = error.kind, [200, 400, 403, 415, 422].contains(status),
                state.withLock({ $0.asksForBase64 })
            else { throw error }
        }
        // Some servers know only lists of numbers, and refuse the request for base64.
        let answer = try await embed(inputs, isCheck: true, asksForBase64: false, within: deadline - .now)
        state.withLock { $0.asksForBase64 = false }
        return answer
    }

    /// - Parameter isCheck: Whether the inputs are the node's own. The key is then read again, and errors are quoted.
    func embed(_ inputs: [String], isCheck: Bool, within time: Duration) async throws(EndpointFailure) -> Answer {
        try await embed(inputs, isCheck: isCheck, asksForBase64: state.withLock { $0.asksForBase64 }, within: time)
    }

    /// Closes the idle connections, and each other one when its request ends.
    func close() async {
        let idle = state.withLock { state in
            state.isClosed = true
            return exchange(&state.idle, with: [:])
        }
        for kept in idle.values.joined() { await kept.connection.close() }
    }

    private func embed(
        _ inputs: [String], isCheck: Bool, asksForBase64: Bool, within time: Duration
    ) async throws(EndpointFailure) -> Answer {
        guard time > .zero else { throw EndpointFailure(.timedOut, "it did not respond in time") }
        let access: Access
        if !isCheck, let known = state.withLock({ $0.access }) { access = known } else { access = try renewAccess() }
        var body = JSONWriter()
        body.beginObject()
        if asksForBase64 {
            body.key("encoding_format")
            body.string("base64")
        }
        body.key("input")
        body.value(.array(inputs.map(JSONValue.string)))
        body.key("model")
        body.string(name)
        body.endObject()
        let request = access.url.request("embeddings", key: access.key, userAgent: Self.userAgent, body: body.bytes)
        let response = try await send(request, to: access.url.endpoint, within: time)
        var failure: EndpointFailure? { EndpointFailure(response, from: access, mayQuote: isCheck) }
        if response.status != 200, let failure { throw failure }
        do { return try Self.answer(in: response.bodyBytes, count: inputs.count) } catch { throw failure ?? error }
    }

    private func renewAccess() throws(EndpointFailure) -> Access {
        let access: Access
        do { access = try Self.access(to: url, environment) } catch {
            throw EndpointFailure(.unusable, error.description)
        }
        state.withLock { $0.access = access }
        return access
    }

    /// Throws unless the environment permits the endpoint. Returns the key only if it is meant for that endpoint.
    static func access(to text: String, _ environment: [String: String]) throws(ModelAPIError) -> Access {
        let url = try ModelAPIURL(text)
        var named = [ModelAPIURL]()
        for text in environment[endpointVariable, default: ""].split(separator: ",") {
            do { named.append(try ModelAPIURL(String(text))) } catch {
                throw ModelAPIError("\(endpointVariable) is invalid: \(error)")
            }
        }
        guard url.isLoopback || named.contains(url) else {
            throw ModelAPIError(
                "a node sends texts to another machine only if its environment allows it; start every node with "
                    + "\(endpointVariable)=\(url)")
        }
        return (url, named.first == url ? try ModelAPIKey(variable: keyVariable, in: environment) : nil)
    }

    private func send(
        _ request: HTTPRequest, to server: Endpoint, within time: Duration
    ) async throws(EndpointFailure) -> HTTPResponse {
        let loop = MultiThreadedEventLoopGroup.currentEventLoop ?? MultiThreadedEventLoopGroup.singleton.any()
        let pool = ObjectIdentifier(loop)
        let now = ContinuousClock.now
        var kept = state.withLock { $0.idle[pool]?.popLast() }
        if let since = kept?.since, now > since + Self.idleTimeMax { await kept.take()?.connection.close() }
        let connection =
            kept?.connection
            ?? KeptConnection(to: server, security: nil, responseBytesMax: Self.responseBytesMax, on: loop)
        // Rounded up, because a caller decides from the time that has passed whether the endpoint is slow.
        let timeoutMilliseconds = Int64((time / .milliseconds(1)).rounded(.up))
        do throws(ExchangeError) {
            let response = try await connection.exchange(request, timeoutMilliseconds: timeoutMilliseconds)
            let isKept = state.withLock { state in
                if !state.isClosed { state.idle[pool, default: []].append((connection, now)) }
                return !state.isClosed
            }
            if !isKept { await connection.close() }
            return response
        } catch {
            let advice = "check that its server runs and that this node can reach it"
            switch error {
            case .timedOut: throw EndpointFailure(.timedOut, "it did not respond in time; \(advice)")
            case .malformed: throw EndpointFailure(.dropped, "its response is not HTTP; check the scheme and the port")
            default: throw EndpointFailure(.dropped, "\(error); \(advice)")
            }
        }
    }

    // MARK: Responses

    /// Decodes a successful response to `count` inputs. Each vector is placed by its `index`.
    static func answer(in bytes: [UInt8], count: Int) throws(EndpointFailure) -> Answer {
        func invalid(_ what: String) -> EndpointFailure {
            EndpointFailure(
                .rejected(status: 200), "its response \(what); check that the URL is that of an OpenAI-compatible API")
        }
        // The parser's position in a response that nobody sees would not help.
        guard let body = try? JSONValue.parse(bytes), let items = body["data"]?.arrayValue else {
            throw invalid("is not JSON with a list named data")
        }
        guard items.count == count else { throw invalid("has \(items.count) vectors for \(count) texts") }
        var answer = Answer(name: body["model"]?.stringValue, vectors: Array(repeating: nil, count: count))
        var isSeen = [Bool](repeating: false, count: count)
        // Servers that are written with protocol buffers omit an index of 0. A few omit all, or give all the same.
        let hasIndexes = items.dropFirst().contains { $0["index"] != items[0]["index"] }
        for (position, item) in items.enumerated() {
            let index = hasIndexes ? item["index"]?.integerValue ?? 0 : position
            guard isSeen.indices.contains(index), !isSeen[index] else { throw invalid("repeats or omits an index") }
            isSeen[index] = true
            guard let vector = item["embedding"].flatMap(floats), !vector.isEmpty else {
                throw invalid("has an embedding that is neither a list of numbers nor base64")
            }
            guard position == 0 || vector.count == answer.dimension else { throw invalid("mixes dimensions") }
            answer.dimension = vector.count
            answer.vectors[index] = vector.normalized
        }
        return answer
    }

    private static func floats(_ embedding: JSONValue) -> [Float]? {
        if let text = embedding.stringValue {
            guard let data = Data(base64Encoded: text), data.count.isMultiple(of: 4) else { return nil }
            return data.withUnsafeBytes { VectorBytes.floats($0) }
        }
        guard let list = embedding.arrayValue else { return nil }
        // JSON has no NaN, so servers write null.
        let numbers = list.compactMap { $0.isNull ? Float.nan : $0.doubleValue.map { Float($0) } }
        return numbers.count == list.count ? numbers : nil
    }
}

extension [Float] {
    /// The vector scaled to length 1, or nil if it is zero or not finite.
    var normalized: [Float]? {
        let length = reduce(0.0) { $0 + Double($1) * Double($1) }.squareRoot()
        return length.isFinite && length > 0 ? map { Float(Double($0) / length) } : nil
    }
}
