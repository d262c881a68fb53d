import Client
import HistoryCheckers
import JSON
import MnemeCrypto
import TextFormats

/// Registers a public key, then signs, forges, updates and revokes, sending each request through a random node.
public struct SignaturesWorkload: Workload {
    public let name = "signatures"
    public let summary = "on every node, a memory must be attested exactly as long as it matches what was signed"

    private static let signers = "/api/v2/signers"
    /// A cluster never forgets a signer and holds at most 10,000, and each scenario registers one.
    private static let scenariosMax = 9_000

    public init() {}

    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await IssuedKey.createAdministrator(bed) }
    public func finish(_ worker: inout Worker) async { await step(&worker) }

    public func step(_ worker: inout Worker) async {
        do throws(Ed25519.Unavailable) { try await Self.runScenario(&worker) } catch {
            await worker.perform("sign") { _ in .failed("\(error)") }
        }
    }

    private static func runScenario(_ worker: inout Worker) async throws(Ed25519.Unavailable) {
        let number = worker.bed.uniqueNumber()
        guard number <= scenariosMax else { return await revisit(&worker) }
        let agent = "signer\(number)"
        let secret: [UInt8] = (0..<Ed25519.keyBytes).map { _ in UInt8.random(in: .min ... .max, using: &worker.rng) }
        let message = MemorySignature.message(title: "signed", namespace: agent, content: "lantern", tags: [])
        let signature = MemorySignature(signer: agent, bytes: try Ed25519.sign(message, with: secret)).json
        let registration: JSONValue = ["public_key": .string(hexadecimal(try Ed25519.publicKey(of: secret)))]
        guard let root = IssuedKey.administrator(of: worker.bed),
            let key = await worker.issueKey(for: agent, [IssuedKey.grant("admin", agent + "/**")], by: root),
            await worker.expect(201, "allowed", key.request("POST", signers, registration)) != nil,
            let id = await worker.expect(201, "allowed", key.store("signed", in: agent, signature: signature))?["id"]?
                .stringValue
        else { return }
        let path = "/api/v1/memories/" + id
        await worker.expect(422, "forged", key.store("forged", in: agent, signature: signature))
        await worker.expect(200, "allowed", key.request("PUT", path, ["metadata": ["note": 1]]))
        await worker.expect(200, "attested", key.request("GET", path), finding: .string(agent)) { $0["attested"] }
        let changes: [JSONValue] = [
            ["title": "other"], ["content": "other"], ["tags": ["other"]], ["namespace": .string(agent + "/other")],
        ]
        let change = worker.rng.pick(changes)
        guard await worker.expect(200, "allowed", key.request("PUT", path, change)) != nil else { return }
        await worker.expect(200, "changed", key.request("GET", path)) { $0["attested"] }
        worker.bed.record("changed", .string(path))
        let policy: JSONValue = ["namespace": .string(agent), "governance": ["write": "any", "attested": true]]
        guard await worker.expect(201, "allowed", key.request("POST", "/api/v1/namespaces", policy)) != nil else {
            return
        }
        await worker.expect(403, "demanded", key.store("unsigned", in: agent))
        guard await worker.expect(200, "allowed", key.request("DELETE", "\(signers)/\(agent)")) != nil else { return }
        await worker.expect(422, "revoked", key.store("signed", in: agent, signature: signature))
    }

    private static func revisit(_ worker: inout Worker) async {
        guard let root = IssuedKey.administrator(of: worker.bed),
            let path = worker.bed.recent("changed", among: scenariosMax, &worker.rng)?.stringValue
        else { return }
        await worker.expect(200, "changed", root.request("GET", path)) { $0["attested"] }
        await worker.expect(201, "allowed", root.store("unsigned", in: "later"))
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        [KeptPromiseChecker.check(calls, promises: ["attested", "forged", "changed", "demanded", "revoked"])]
    }
}
