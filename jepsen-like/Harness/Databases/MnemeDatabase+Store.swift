import Client
import JSON

/// Implements registers and sets on Mneme's API, and maps its responses to operation results.
///
/// A write counts as failed only if the node guaranteed that it had no effect.
extension MnemeDatabase {
    static let requestTimeout = Duration.seconds(5)

    public func perform(_ operation: StoreOperation, on connection: NodeConnection) async -> OperationResult {
        switch operation {
        case .read(let key): await read(key, consistency: nil, connection)
        case .readLeased(let key): await read(key, consistency: "lease", connection)
        case .write(let key, let value, let condition): await write(key, value, condition, connection)
        case .add(let element, let set):
            await MnemeDatabase.send(
                .post(
                    "/api/v1/memories",
                    [
                        "title": .string(element), "content": .string(MnemeDatabase.content(of: element)),
                        "namespace": .string(set),
                    ]),
                on: connection)
        case .elements(let set): await elements(of: set, connection)
        }
    }

    private func read(_ key: String, consistency: String?, _ connection: NodeConnection) async -> OperationResult {
        var request = ClientRequest(method: "GET", target: MnemeDatabase.target(key))
        if let consistency { request.headers.append(.init("X-Consistency", consistency)) }
        let result = await MnemeDatabase.exchange(request, on: connection)
        guard case .response(let response) = result else { return result.readFailure }
        let index = MnemeDatabase.index(response)
        switch response.status {
        case 404: return .ok(.null, version: nil, index: index)
        case 200:
            guard let value = JSONValue(bytes: response.bodyBytes), let version = MnemeDatabase.version(response)
            else { return MnemeDatabase.unexpected(response) }
            return .ok(value, version: version, index: index)
        default: return MnemeDatabase.unexpected(response)
        }
    }

    private func write(
        _ key: String, _ value: JSONValue, _ condition: StoreOperation.Condition, _ connection: NodeConnection
    ) async -> OperationResult {
        var request = ClientRequest(method: "PUT", target: MnemeDatabase.target(key), body: value.encoded())
        switch condition {
        case .always: break
        case .absent: request.headers.append(.init("If-None-Match", "*"))
        case .version(let version): request.headers.append(.init("If-Match", "\"\(version)\""))
        }
        return await MnemeDatabase.send(request, on: connection)
    }

    private func elements(of set: String, _ connection: NodeConnection) async -> OperationResult {
        let request = ClientRequest(method: "GET", target: "/api/v1/memories?limit=1000&namespace=\(set)")
        let result = await MnemeDatabase.exchange(request, on: connection)
        guard case .response(let response) = result else { return result.readFailure }
        guard response.status == 200, let body = JSONValue(bytes: response.bodyBytes),
            let rows = body["memories"]?.arrayValue
        else { return MnemeDatabase.unexpected(response) }
        // A memory with another content becomes an element that no client added.
        let elements = rows.map { row -> JSONValue in
            let title = row["title"]?.stringValue ?? ""
            let content = row["content"]?.stringValue ?? ""
            return .string(content == MnemeDatabase.content(of: title) ? title : "\(title) with the content \(content)")
        }
        return .ok(.array(elements), version: nil, index: MnemeDatabase.index(response))
    }

    private static func content(of element: String) -> String { "the element \(element)" }

    private static func target(_ key: String) -> String {
        "/cluster/v1/registers/" + QueryString.percentEncoded(key)
    }

    // MARK: Interpreting responses

    enum Exchange {
        case response(HTTPResponse)
        case lost(ExchangeError)

        /// The result of a read that got no response. A read has no effect, so it can safely count as failed.
        var readFailure: OperationResult {
            if case .lost(let error) = self { return .failed(error.description) }
            return .failed("no answer")
        }
    }

    static func exchange(_ request: ClientRequest, on connection: NodeConnection) async -> Exchange {
        do throws(ExchangeError) {
            return .response(try await connection.send(request, within: requestTimeout))
        } catch {
            return .lost(error)
        }
    }

    /// Sends a write and classifies its outcome (docs/reference/consistency.md, "Writes").
    public static func send(_ request: ClientRequest, on connection: NodeConnection) async -> OperationResult {
        switch await exchange(request, on: connection) {
        case .lost(let error):
            return error.mayHaveTakenEffect ? .unknown(error.description) : .failed(error.description)
        case .response(let response):
            let text = "\(response.status) \(response.bodyText.prefix(200))"
            switch response.status {
            case 200..<300:
                // A successful response does not need a JSON body.
                let body = JSONValue(bytes: response.bodyBytes) ?? .null
                return .ok(body, version: version(response), index: index(response))
            case 409, 412: return .mismatch
            case 400..<500: return .failed(text)
            case 503:
                // Unless its body says "unknown" or "committed", a 503 guarantees that the write did not and will not
                // take effect.
                let body = JSONValue(bytes: response.bodyBytes) ?? .null
                if body["committed"]?.boolValue == true { return .unknown(text) }
                let saysUnknown = body["outcome"]?.stringValue == "unknown"
                return saysUnknown ? .unknown(text) : .failed(text)
            // An approved action could not be executed.
            case 500 where response.bodyText.contains("nothing changed"): return .failed(text)
            default: return .unknown(text)
            }
        }
    }

    static func index(_ response: HTTPResponse) -> UInt64? {
        response.header("X-Mneme-Applied-Index").flatMap { UInt64($0) }
    }
    static func version(_ response: HTTPResponse) -> UInt64? {
        response.header("ETag").flatMap { UInt64($0.filter { $0 != "\"" }) }
    }
}

extension ClientRequest {
    static func post(_ target: String, _ body: JSONValue, headers: [Header] = []) -> ClientRequest {
        with("POST", target, body, headers: headers)
    }
    static func with(_ method: String, _ target: String, _ body: JSONValue, headers: [Header] = []) -> ClientRequest {
        ClientRequest(method: method, target: target, headers: headers, body: body.encoded())
    }
}

extension MnemeDatabase {
    /// Sends a read-only request. A 404 counts as a successful read of `null`.
    static func read(_ request: ClientRequest, on connection: NodeConnection) async -> OperationResult {
        let result = await exchange(request, on: connection)
        guard case .response(let response) = result else { return result.readFailure }
        if response.status == 404 { return .ok(.null, version: nil, index: index(response)) }
        guard response.status == 200, let body = JSONValue(bytes: response.bodyBytes) else {
            return unexpected(response)
        }
        return .ok(body, version: version(response), index: index(response))
    }

    /// Classifies an unexpected response to a read. A 5xx status or a rate limit counts as a failure. Any other becomes
    /// a successful read of the response text, which every checker will flag as a wrong value.
    static func unexpected(_ response: HTTPResponse) -> OperationResult {
        let text = "\(response.status) \(response.bodyText.prefix(200))"
        if response.status >= 500 || response.status == 429 { return .failed(text) }
        return .ok(.string(text), version: nil, index: index(response))
    }
}
