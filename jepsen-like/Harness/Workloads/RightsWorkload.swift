import Client
import HistoryCheckers
import JSON

/// Tests the permissions of a tenant's key, which may write one subtree and read one other namespace. A neighbouring
/// namespace has the tenant's name as a prefix.
public struct RightsWorkload: Workload {
    public let name = "rights"
    public let summary = "a key may read and change only what it was granted, even after a memory is moved"

    private static let memories = "/api/v1/memories/"

    public init() {}

    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await IssuedKey.createAdministrator(bed) }
    public func finish(_ worker: inout Worker) async { await step(&worker) }

    public func step(_ worker: inout Worker) async {
        let tenant = "tenant\(worker.bed.uniqueNumber())"
        let grants = [IssuedKey.grant("write", tenant + "/**"), IssuedKey.grant("read", "shared/" + tenant)]
        guard let root = IssuedKey.administrator(of: worker.bed),
            let key = await worker.issueKey(for: tenant, grants, by: root),
            let own = await Self.store(key.store("own", in: tenant + "/a"), &worker),
            let shared = await Self.store(root.store("shared", in: "shared/" + tenant), &worker),
            let hidden = await Self.store(root.store("hidden", in: tenant + "-x"), &worker),
            await worker.expect(
                201, "allowed",
                root.request("POST", "/api/v1/links", ["source_id": .string(own), "target_id": .string(hidden)])) != nil
        else { return }
        await Self.expectVisible(key, finding: ["own", "shared"], &worker)
        await worker.expect(200, "hidden", key.request("GET", Self.memories + own), finding: []) { $0["links"] }
        await worker.expect(404, "hidden", key.request(worker.rng.pick(["GET", "DELETE"]), Self.memories + hidden))
        await worker.expect(403, "denied", key.store("hidden", in: tenant + "-x"))
        await worker.expect(403, "denied", key.request("DELETE", Self.memories + shared))
        let move: JSONValue = ["namespace": .string(tenant + "-x")]
        await worker.expect(403, "denied", key.request("PUT", Self.memories + own, move))
        guard await worker.expect(200, "allowed", root.request("PUT", Self.memories + own, move)) != nil else { return }
        await worker.expect(404, "hidden", key.request("PUT", Self.memories + own, ["content": "changed"]))
        await worker.expect(200, "hidden", key.request("POST", "/api/v1/forget", ["pattern": "lantern"]), finding: 0) {
            $0["deleted"]
        }
        await Self.expectVisible(key, finding: ["shared"], &worker)
        await worker.expect(200, "allowed", root.request("DELETE", "\(IssuedKey.path)/\(key.id)"))
    }

    private static func store(_ request: ClientRequest, _ worker: inout Worker) async -> String? {
        await worker.expect(201, "allowed", request)?["id"]?.stringValue
    }

    private static func expectVisible(_ key: IssuedKey, finding titles: JSONValue, _ worker: inout Worker) async {
        let path = worker.rng.pick(["memories", "search?q=lantern", "recall?context=lantern", "export"])
        await worker.expect(200, "hidden", key.request("GET", "/api/v1/" + path), finding: titles) { body in
            let found: [String] = (body["memories"]?.arrayValue ?? []).compactMap { $0["title"]?.stringValue }
            return .array(found.sorted().map(JSONValue.string))
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [KeptPromiseChecker.check(calls, promises: ["allowed", "hidden", "denied"])]
    }
}
