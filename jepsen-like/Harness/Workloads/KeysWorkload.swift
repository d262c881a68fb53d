import Client
import HistoryCheckers
import JSON

/// Creates, uses and revokes or rotates keys. Right after each change, every node is queried, although some may not
/// have applied it yet.
public struct KeysWorkload: Workload {
    public let name = "keys"
    public let summary = "a key must work on every node once it is created, and on none once it is revoked or rotated"

    private static let revokedKind = "ended keys"

    public init() {}

    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await IssuedKey.createAdministrator(bed) }

    public func step(_ worker: inout Worker) async {
        // Retry an old key, because nodes may have restarted or installed a snapshot since it was revoked.
        if let old = IssuedKey(worker.bed.recent(Self.revokedKind, among: 1_000, &worker.rng)) {
            await worker.expect(401, "ended", old.store("late", in: "keys"))
        }
        let agent = "agent-\(worker.bed.uniqueNumber())"
        guard let root = IssuedKey.administrator(of: worker.bed),
            let key = await worker.issueKey(for: agent, [IssuedKey.grant("write", "keys")], by: root)
        else { return }
        await Self.use(key, isValid: true, &worker)
        let (path, rotates) = ("\(IssuedKey.path)/\(key.id)", worker.rng.chance(1, of: 2))
        let ending = rotates ? root.request("POST", path + "/rotate") : root.request("DELETE", path)
        guard let result = await worker.expect(rotates ? 201 : 200, "allowed", ending) else { return }
        await Self.use(key, isValid: false, &worker)
        worker.bed.record(Self.revokedKind, ["id": .string(key.id), "secret": .string(key.secret)])
        guard let next = IssuedKey(result) else { return }
        await Self.use(next, isValid: true, &worker)
        await worker.expect(200, "allowed", root.request("DELETE", "\(IssuedKey.path)/\(next.id)"))
    }

    private static func use(_ key: IssuedKey, isValid: Bool, _ worker: inout Worker) async {
        for nodeIndex in (0..<worker.bed.database.initialMemberCount).shuffled(using: &worker.rng) {
            let reads = worker.rng.chance(1, of: 2)
            let request =
                reads
                ? key.request("GET", "/api/v1/memories?limit=1") : key.store(isValid ? "in time" : "late", in: "keys")
            await worker.expect(!isValid ? 401 : reads ? 200 : 201, isValid ? "valid" : "ended", request, at: nodeIndex)
        }
    }

    public func finish(_ worker: inout Worker) async {
        await step(&worker)
        guard let root = IssuedKey.administrator(of: worker.bed) else { return }
        // A write with a revoked key must not have taken effect, even if its response was lost.
        await worker.expect(200, "unwritten", root.request("GET", "/api/v1/search?q=late&namespace=keys"), finding: 0) {
            $0["count"]
        }
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [KeptPromiseChecker.check(calls, promises: ["valid", "ended", "unwritten"])]
    }
}
