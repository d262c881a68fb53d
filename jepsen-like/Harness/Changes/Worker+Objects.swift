import Client
import JSON

/// Changes and reads objects that all clients share. A response's `ETag` is added to its body as `version`.
extension Worker {
    /// The number of recent writes that may be sent again.
    private static let repeatableCount = 200
    /// How long a final read is retried. It is longer than a node needs to restart.
    private static let finalReadPatience = Duration.seconds(60)

    /// Sends a write until its outcome is known, and saves an acknowledged one for `sendAgain`.
    /// - Returns: The response body, or nil unless the write was acknowledged.
    @discardableResult
    mutating func change(
        _ function: String, key: String?, _ input: JSONValue, _ request: ClientRequest, retriesRefusals: Bool = false,
        summarize: (JSONValue) -> JSONValue = { _ in .null }
    ) async -> JSONValue? {
        var request = request
        request.idempotencyKey = freshKey()
        let nodeIndex = nextNode()
        let sender = self
        let result = await perform(function, key: key, input, at: nodeIndex, summarize: summarize) { _ in
            await sender.sendUntilKnown(request, from: nodeIndex, retriesRefusals: retriesRefusals).withVersion
        }
        guard case .ok(let body, _, _) = result else { return nil }
        bed.sentWrites.withLock { $0 = $0.suffix(Self.repeatableCount - 1) + [(request, Self.outcome(in: body))] }
        return body
    }

    /// Repeats an acknowledged write of any client. If it took effect again, an object would return to an earlier state.
    mutating func sendAgain() async {
        let sent = bed.sentWrites.withLock { $0 }
        guard let (request, outcome) = sent.randomElement(using: &rng) else { return }
        await perform("again", outcome, summarize: Self.outcome) { await MnemeDatabase.send(request, on: $0) }
    }

    /// Returns the fields of a write's response that a retry must repeat.
    private static func outcome(in body: JSONValue) -> JSONValue {
        let names = [
            "id", "pending_id", "memory_id", "status", "created", "linked", "set", "deleted", "cleared", "content",
        ]
        return .object(JSONObject(names.compactMap { name in body[name].map { (name, $0) } }))
    }

    /// Reads once. A final read is retried until the node responds.
    /// - Returns: The value that was recorded, or nil if the read failed.
    @discardableResult
    mutating func read(
        _ function: String, key: String? = nil, _ input: JSONValue = .null,
        _ action: (NodeConnection) async -> OperationResult
    ) async -> JSONValue? {
        let deadline = ContinuousClock.now + Self.finalReadPatience
        var isFirstFailure = true
        while !hasGivenUp {
            if case .ok(let value, _, _) = await perform(function, key: key, input, action) { return value }
            guard isFinishing else { break }
            if isFirstFailure { bed.log("waiting up to \(Self.finalReadPatience) for \(bed.database.name(of: home))") }
            isFirstFailure = false
            hasGivenUp = await !pause(.milliseconds(250)) || ContinuousClock.now > deadline
        }
        return nil
    }

    @discardableResult
    mutating func read(
        _ function: String, key: String? = nil, _ input: JSONValue, _ target: String,
        summarize: (JSONValue) -> JSONValue
    ) async -> JSONValue? {
        await read(function, key: key, input) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0).withVersion.map(summarize)
        }
    }

    /// Lists the requests to store a memory in a subtree, by id.
    mutating func listProposals(_ function: String, below namespace: String) async {
        await read(function) { connection in
            await MnemeDatabase.listProposals(below: namespace, on: connection).map { rows in
                let stores = (rows.arrayValue ?? []).filter { $0["action_type"] == "store" }
                return .object(JSONObject(stores.map { ($0["id"]?.stringValue ?? "", MemoryFields.shownProposal($0)) }))
            }
        }
    }

    /// Lists all memories of a subtree, except those that hold policies.
    mutating func listMemories(_ function: String, below namespace: String) async {
        await read(function, ["namespace": .string(namespace), "subtree": true]) { connection in
            await MnemeDatabase.listMemories(below: namespace, on: connection).map { rows in
                let own = rows.arrayValue?.filter { $0["title"]?.stringValue?.hasPrefix("_standard:") != true }
                return own.map { .array($0.map(MemoryFields.shown(_:))) } ?? rows
            }
        }
    }
}

extension OperationResult {
    /// Converts the value of a successful result.
    func map(_ transform: (JSONValue) -> JSONValue) -> OperationResult {
        guard case .ok(let value, let version, let index) = self else { return self }
        return .ok(transform(value), version: version, index: index)
    }

    fileprivate var withVersion: OperationResult {
        guard case .ok(_, let version?, _) = self else { return self }
        return map { $0.adding("version", .number(version)) }
    }
}
