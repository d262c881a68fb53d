import Client
import JSON

/// The registers of the fleet workload, and the writes that are sent twice.
///
/// A register is a memory's content. Every write has an idempotency key, and is retried through other nodes until its
/// outcome is known.
extension FleetWorkload {
    static let memories = "/api/v1/memories"
    static let initialContent = "unwritten"
    private static let registersAtOnce = 6
    /// One use of a register in this many creates a new one, so that each has a history that can be searched.
    private static let usesPerRegister = 120

    static func memory(_ title: String, _ content: String, in namespace: String) -> JSONObject {
        JSONObject([("title", .string(title)), ("content", .string(content)), ("namespace", .string(namespace))])
    }

    private static func id(_ memory: JSONValue) -> String { memory["id"]?.stringValue ?? "" }

    static func useRegister(_ worker: inout Worker) async {
        guard let register = worker.bed.recent("registers", among: registersAtOnce, &worker.rng) else { return }
        switch Int.random(in: 0..<usesPerRegister, using: &worker.rng) {
        case 0: if let new = await store(&worker) { worker.bed.record("registers", new) }
        case 1..<50: await read(register, &worker)
        case 50..<90: await write(register, &worker)
        case 90..<110: await compareAndSet(register, expecting: await read(register, &worker), &worker)
        default:
            // A version from before a move must not match a later state.
            let old = worker.bed.recent("states of \(id(register))", among: 100, &worker.rng)
            await compareAndSet(register, expecting: old, &worker)
        }
    }

    /// Reads a register by its id. Its version must not be below one that any client has already seen.
    /// - Returns: The content and version, or nil if there was no answer.
    @discardableResult
    static func read(_ register: JSONValue, _ worker: inout Worker) async -> JSONValue? {
        let kind = "states of \(id(register))"
        let least = worker.bed.recorded(kind).compactMap { $0["version"]?.integerValue }.max() ?? 0
        let promise: JSONValue = ["promise": "versions rise", "least": ["version": .integer(Int64(least))]]
        let request = ClientRequest(method: "GET", target: "\(memories)/\(id(register))")
        let result = await worker.perform("read", key: id(register), promise) {
            let result = await MnemeDatabase.read(request, on: $0)
            guard case .ok(let body, let version?, let index) = result else { return result }
            let state: JSONValue = [
                "content": body["memory"]?["content"] ?? .null, "version": .integer(Int64(version)),
            ]
            return .ok(state, version: version, index: index)
        }
        guard case .ok(let state, _?, _) = result else { return nil }
        worker.bed.record(kind, state)
        return state
    }

    /// Writes by id, or by title and namespace, because a fleet routes the two differently.
    private static func write(_ register: JSONValue, _ worker: inout Worker) async {
        let content = JSONValue.string("value \(worker.bed.uniqueNumber())")
        let byTitle: JSONValue = [
            "title": register["title"] ?? .null, "namespace": register["namespace"] ?? .null, "content": content,
        ]
        let request: ClientRequest =
            worker.rng.chance(1, of: 2)
            ? .post(memories, byTitle) : .with("PUT", "\(memories)/\(id(register))", ["content": content])
        await send("write", key: id(register), content, request, &worker)
    }

    private static func compareAndSet(_ register: JSONValue, expecting state: JSONValue?, _ worker: inout Worker) async
    {
        guard let old = state?["content"], let version = state?["version"]?.integerValue else { return }
        let content = JSONValue.string("value \(worker.bed.uniqueNumber())")
        let request = ClientRequest.with(
            "PUT", "\(memories)/\(id(register))", ["content": content], headers: [.init("If-Match", "\"\(version)\"")])
        await send("cas", key: id(register), [old, content], request, &worker)
    }

    private static func store(_ worker: inout Worker) async -> JSONValue? {
        var memory = memory("note \(worker.bed.uniqueNumber())", initialContent, in: worker.rng.pick(namespaces))
        guard let id = await send("store", .null, .post(memories, .object(memory)), &worker)?["id"] else { return nil }
        memory["id"] = id
        return .object(memory)
    }

    /// A repeated delete can be answered only from its kept outcome, because no shard has the id any more.
    static func storeAndDelete(_ worker: inout Worker) async {
        guard let memory = await store(&worker) else { return }
        await send("delete", .null, ClientRequest(method: "DELETE", target: "\(memories)/\(id(memory))"), &worker)
    }

    /// - Returns: The response body, or nil unless the write was acknowledged.
    @discardableResult
    private static func send(
        _ function: String, key: String? = nil, _ input: JSONValue, _ request: ClientRequest, _ worker: inout Worker
    ) async -> JSONValue? {
        await worker.change(function, key: key, input, request, retriesRefusals: true) { _ in input }
    }
}
