import HistoryCheckers
import JSON

/// Takes the same steps in a mesh with Mneme and in one without, and checks the invariant of
/// docs/reference/federation.md. The exemptions name their rows in its table of scenarios.
public struct MeshComparison: Sendable {
    /// What is wrong with a write that no later one has replaced, in at least one store.
    public enum Defect: String, CaseIterable, Sendable {
        case missingText = "texts missing"
        case returned = "removals undone"
        case missingLink = "links missing"
        case missingStandard = "standards missing"
    }

    private struct Finding {
        var defect: Defect
        var acknowledged: ScriptedMesh.Acknowledged
        /// The stores that have the defect.
        var stores: [Int]
    }

    /// All defects, including those of the documented scenarios.
    public private(set) var withMneme: [Defect] = []
    public private(set) var withoutMneme: [Defect] = []
    public private(set) var violations: [String] = []

    /// - Parameter bug: Is injected into the Mneme store.
    public init(seed: UInt64, bug: MeshBug? = nil, trace: (@Sendable (String) -> Void)? = nil) async throws {
        let mesh = try await ScriptedMesh(hasMneme: true, bug: bug, trace: trace)
        let control = try await ScriptedMesh(hasMneme: false, bug: nil, trace: nil)
        for (number, step) in MeshStep.plan(seed: seed).enumerated() {
            try await mesh.take(step, number: number)
            try await control.take(step, number: number)
            await checkReceivedTexts(mesh)
        }
        withoutMneme = await Self.findings(control).map(\.defect)
        for finding in await Self.findings(mesh) {
            withMneme.append(finding.defect)
            for store in finding.stores where try await !Self.isAllowed(finding, at: store, mesh, control) {
                violations.append("\(finding.defect.rawValue) at store \(store): \(finding.acknowledged.row)")
            }
        }
    }

    /// A topic's latest text must be live or archived in Mneme once it has arrived there.
    private mutating func checkReceivedTexts(_ mesh: ScriptedMesh) async {
        let mneme = mesh.stores[MeshStep.third]
        let archived = await mneme.json("GET", "/api/v1/archive?limit=1000").json["archived"]?.arrayValue ?? []
        let dropped = await mesh.received.subtracting((mneme.rows() + archived).map { TitleRow($0).text })
        for last in await Self.current(mesh.writes) where last.write.kind.writesText && dropped.contains(last.row.text)
        {
            violations.append("Mneme has dropped \(last.row)")
        }
    }

    /// Returns the writes that no later write has replaced or removed.
    private static func current(_ writes: [ScriptedMesh.Acknowledged]) -> [ScriptedMesh.Acknowledged] {
        writes.enumerated().filter { index, earlier in
            !writes[(index + 1)...].contains { replaces($0.write, earlier.write) }
        }.map(\.element)
    }

    private static func replaces(_ later: MeshStep.Write, _ earlier: MeshStep.Write) -> Bool {
        let isSameTopic = later.topics.contains(where: earlier.topics.contains)
        switch earlier.kind {
        case .standard where later.kind == .standard: return later.namespace == earlier.namespace
        case .standard, .link: return isSameTopic && later.kind.removes
        // A client that still uses the memory at another store brings it back (S8, S11, S13).
        case .delete, .archive: return isSameTopic
        case .store, .bulkStore, .edit, .rename: return isSameTopic && later.kind != .link
        }
    }

    private static func findings(_ mesh: ScriptedMesh) async -> [Finding] {
        var found: [Finding] = []
        for last in await current(mesh.writes) {
            let lacking = await mesh.storesLacking(last.row.text, of: last.write.topic)
            var finding = Finding(defect: .missingText, acknowledged: last, stores: [])
            switch last.write.kind {
            case .store, .bulkStore, .edit, .rename: finding.stores = lacking
            case .delete, .archive:
                finding.defect = .returned
                finding.stores = last.lacking.filter { !lacking.contains($0) }
            case .link, .standard:
                finding.defect = last.write.kind == .link ? .missingLink : .missingStandard
                for store in MeshStep.stores where await !has(last, mesh.stores[store]) { finding.stores.append(store) }
            }
            if !finding.stores.isEmpty { found.append(finding) }
        }
        return found
    }

    /// Whether a store has a link or standard.
    private static func has(_ last: ScriptedMesh.Acknowledged, _ store: SimulatedStore) async -> Bool {
        guard last.write.kind == .link else {
            let standard = await store.json("GET", "/api/v1/namespaces?namespace=\(last.write.namespace)").json
            return standard["standard_id"]?.stringValue == last.row.id
        }
        let links = await store.json("GET", "/api/v1/memories/\(last.row.id)").json["links"]?.arrayValue ?? []
        return links.contains { $0["target_id"]?.stringValue == last.targetID }
    }

    private static func isAllowed(
        _ finding: Finding, at store: Int, _ mesh: ScriptedMesh, _ control: ScriptedMesh
    ) async throws -> Bool {
        let last = finding.acknowledged
        // The write was concurrent with another, or its title had two ids (S1, S5).
        guard last.wasAgreed else { return true }
        let isDelivered = last.reachedAll || last.write.store == MeshStep.third
        switch finding.defect {
        // v0.6.3 pushes a change at most twice, and its pulls skip rows (S14, S19, S20).
        case .missingText: return !isDelivered
        case .missingLink, .missingStandard:
            let rejected = try await mesh.rejectedIDs(at: store)
            return !isDelivered
                || [last.row.id, last.targetID, last.write.namespace].contains(where: rejected.contains)
        case .returned:
            // Mneme had not relayed the row yet, and has not received its removal (S32).
            guard isDelivered || last.wasSettled else { return true }
            return await !control.storesLacking(last.row.text, of: last.write.topic).contains(store)
        }
    }
}
