import Client
import HistoryCheckers
import JSON

/// Corrects a fact twice, forgets it and brings it back, sending each request through a random node.
public struct FactsWorkload: Workload {
    public let name = "facts"
    public let summary = "a corrected fact must be archived and restored as a whole, even if the outcome is unknown"

    private static let texts = ["She lives in Porto", "She lives in Lisbon", "She lives in Faro"]
    private static let rules = ClientRequest.Header("X-Mneme-Rules", "v2")

    public init() {}

    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func finish(_ worker: inout Worker) async { await step(&worker) }

    public func step(_ worker: inout Worker) async {
        let namespace = "facts\(worker.bed.uniqueNumber())"
        guard let id = await Self.storeChain(in: namespace, &worker),
            let version = await worker.readStep("version", "/api/v1/memories/\(id)", .null, summarize: { _ in .null })?[
                "etag"]
        else { return }
        let forget = worker.rng.pick([
            Self.request("/api/v2/memories/\(id)/forget", [:], key: namespace + "-forget"),
            Self.request("/api/v1/archive", ["ids": [.string(id)]], key: namespace + "-forget"),
        ])
        let revert = Self.request("/api/v2/memories/\(id)/revert", ["version": version], key: namespace + "-revert")
        for (write, promise, live) in [(forget, "archived", 0), (revert, "restored", Self.texts.count)] {
            let isKnown = await worker.writeStep(promise, write) != nil
            let expected: JSONValue = isKnown ? ["live": .count(live), "is_whole": true] : ["is_whole": true]
            await worker.readStep(
                "look", "/api/v1/memories?successors=true&namespace=\(namespace)",
                ["promise": .string(promise), "expects": expected]
            ) { Self.summary(of: $0, current: id) }
            guard isKnown else { return }
        }
    }

    /// Returns the id of the current text.
    private static func storeChain(in namespace: String, _ worker: inout Worker) async -> String? {
        var id: String?
        for (number, text) in texts.enumerated() {
            let body: JSONValue = ["content": .string(text)]
            let write = request(
                id.map { "/api/v2/memories/\($0)/correct" } ?? "/api/v2/remember",
                body.adding("namespace", id == nil ? .string(namespace) : nil), key: "\(namespace)-\(number)")
            id = await worker.writeStep("store", write)?["id"]?.stringValue
            if id == nil { return nil }
        }
        return id
    }

    /// A fact is whole if none of its texts is live, or all are and only the last is current.
    private static func summary(of page: JSONValue, current: String) -> JSONValue {
        let ids = page["memories"]?.arrayValue?.compactMap { $0["id"]?.stringValue } ?? []
        let isRestored = ids.count == texts.count && ids.filter { page["superseded_by"]?[$0] == nil } == [current]
        return ["live": .count(ids.count), "is_whole": .bool(ids.isEmpty || isRestored)]
    }

    private static func request(_ target: String, _ body: JSONValue, key: String) -> ClientRequest {
        ClientRequest(method: "POST", target: target, headers: [rules], body: body.encoded(), idempotencyKey: key)
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [KeptPromiseChecker.check(calls, promises: ["archived", "restored"])]
    }
}
