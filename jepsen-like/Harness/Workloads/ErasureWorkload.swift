import Client
import HistoryCheckers
import JSON

/// Stores secrets, erases them, and looks for them through the API and in the files of every node.
///
/// Two clients erase. The others write memories that must keep their texts and histories while the nodes rewrite their
/// files.
public struct ErasureWorkload: Workload {
    public let name = "erasure"
    public let summary = "erased text must leave every response at once, and every file when the erasure is complete"

    private static let eraserCount = 2
    /// How many of the last erasures, and how many of the other memories, the final reads cover.
    private static let finalReads = (erased: 6, kept: 30)
    private static let completionTimeout = Duration.seconds(60)

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func prepare(_ bed: TestBed) async throws(HarnessError) {
        bed.record("position", try await MnemeDatabase.awaitChangeStream(bed))
    }

    public func step(_ worker: inout Worker) async {
        if worker.number < Self.eraserCount { return await Self.storeAndErase(&worker) }
        if worker.rng.chance(1, of: 3) { return await Self.storeBystander(in: "bystanders", &worker) }
        if let kept = worker.bed.recent("kept", among: .max, &worker.rng) { await Self.verify(kept, &worker) }
    }

    public func finish(_ worker: inout Worker) async {
        let bed = worker.bed
        let deadline = ContinuousClock.now + Self.completionTimeout
        for secret in bed.recorded("erased").suffix(Self.finalReads.erased).map(Secret.init) {
            if worker.number == 0 { await secret.searchFilesWhenComplete(&worker) { .now > deadline } }
            await secret.look(&worker)
        }
        for kept in bed.recorded("kept").shuffled(using: &worker.rng).prefix(Self.finalReads.kept) {
            await Self.verify(kept, &worker)
        }
        guard worker.number == 0, let mneme = bed.mneme else { return }
        await worker.perform("final") { _ in
            .ok(.strings(mneme.nodes.indices.map(mneme.memberName)), version: nil, index: nil)
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [ErasureChecker.check(calls), KeptPromiseChecker.check(calls, promises: ["untouched"])]
    }

    private static func storeAndErase(_ worker: inout Worker) async {
        guard var secret = await Secret.store(&worker) else { return }
        await storeBystander(in: secret.namespace, &worker)
        // These show that each way of looking can find the text.
        await secret.look(&worker)
        if worker.bed.recorded("erased").count < 3 { await secret.searchFiles(&worker) }
        if worker.rng.chance(1, of: 3) {
            await worker.writeStep("delete", ClientRequest(method: "DELETE", target: secret.target))
        }
        guard await secret.erase(&worker) else { return }
        worker.bed.record("erased", secret.json)
        worker.move()
        await secret.look(&worker)
        await secret.searchFilesWhenComplete(&worker) { [bed = worker.bed] in bed.isStoppingClients }
    }

    // MARK: Memories that are not erased

    private static func storeBystander(in namespace: String, _ worker: inout Worker) async {
        let number = worker.bed.uniqueNumber()
        let (first, second) = (JSONValue.string("draft \(number)"), JSONValue.string("text \(number)"))
        let body: JSONValue = ["title": .string("note \(number)"), "content": first, "namespace": .string(namespace)]
        guard let id = await worker.writeStep("store", .post("/api/v1/memories", body))?["id"]?.stringValue,
            await worker.writeStep("update", .with("PUT", "/api/v1/memories/\(id)", ["content": second])) != nil
        else { return }
        worker.bed.record("kept", ["id": .string(id), "texts": [second, first]])
    }

    private static func verify(_ kept: JSONValue, _ worker: inout Worker) async {
        let promise: JSONValue = [
            "promise": "untouched", "expects": ["state": "live", "texts": kept["texts"] ?? .null],
        ]
        await worker.readStep("history", "/api/v2/memories/\(kept["id"]?.stringValue ?? "")/history", promise) { body in
            let texts = (body["versions"]?.arrayValue ?? []).compactMap { $0["content"] }
            return ["state": body["state"] ?? .null, "texts": .array(texts)]
        }
    }
}
