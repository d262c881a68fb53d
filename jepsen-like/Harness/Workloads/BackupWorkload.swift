import Client
import HistoryCheckers
import JSON

/// Exports the store during faults, and checks that each export is a consistent state and that the last can be
/// restored.
///
/// An export is checked as a read of the whole set. At the end the last export is imported into an empty node, whose
/// contents must then match it. That extra node is always stopped afterwards.
public struct BackupWorkload: Workload {
    public let name = "backup"
    public let summary = "the store is exported under load, and the last export restored into an empty node"
    private static let namespace = "kept"
    /// The maximum number of memories in one import request.
    private static let importMax = 1_000

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }

    public func step(_ worker: inout Worker) async {
        if worker.rng.chance(1, of: 30) {
            await Self.export(&worker)
            return
        }
        let number = worker.bed.uniqueNumber()
        let (database, element) = (worker.bed.database, "e\(number)")
        await worker.perform("add", .string(element), summarize: { _ in .null }) {
            await database.perform(.add(element, to: Self.namespace), on: $0)
        }
    }

    @discardableResult
    private static func export(_ worker: inout Worker) async -> OperationResult {
        await worker.perform("read", summarize: titles) {
            await MnemeDatabase.read(ClientRequest(method: "GET", target: "/api/v1/export"), on: $0)
        }
    }

    private static func titles(_ export: JSONValue) -> JSONValue {
        .array(
            (export["memories"]?.arrayValue ?? []).filter { $0["namespace"] == .string(namespace) }.compactMap {
                $0["title"]
            })
    }

    /// Returns the exported memories, reduced to the fields that an import preserves.
    private static func contents(_ export: JSONValue) -> JSONValue {
        .array(
            (export["memories"]?.arrayValue ?? []).map { memory in
                let kept = ["id", "title", "content", "namespace", "tier", "tags", "created_at"]
                return .object(JSONObject(kept.map { ($0, memory[$0] ?? .null) }))
            })
    }

    public func finish(_ worker: inout Worker) async {
        let result = await Self.export(&worker)
        guard worker.number == 0, case .ok(let export, _, _) = result, let cluster = worker.bed.mneme else { return }
        let bed = worker.bed
        await worker.perform("restore", Self.contents(export), summarize: Self.contents) { _ in
            do throws(HarnessError) {
                return try await Self.restore(export, cluster, bed)
            } catch {
                return .failed(error.description)
            }
        }
    }

    private static func restore(
        _ export: JSONValue, _ cluster: MnemeDatabase, _ bed: TestBed
    ) async throws(HarnessError) -> OperationResult {
        var options = MnemeDatabase.Options(
            executable: cluster.options.executable, directory: "\(bed.directory)/restored")
        options.initialMemberCount = 1
        try RunDirectory.make(options.directory)
        let single = try await MnemeDatabase(options, guardian: cluster.guardian)
        do throws(HarnessError) {
            try await single.start(0)
            try await single.waitUntilSettled([0], within: .seconds(20))
        } catch {
            await single.stop()
            throw error
        }
        let connection = NodeConnection(single.endpoint(of: 0))
        var result = OperationResult.failed("there is nothing to import")
        let memories = export["memories"]?.arrayValue ?? []
        for start in stride(from: 0, to: memories.count, by: importMax) {
            let part = JSONValue.array(Array(memories[start..<min(memories.count, start + importMax)]))
            result = await MnemeDatabase.send(.post("/api/v1/import", ["memories": part]), on: connection)
            guard case .ok = result else { break }
        }
        if case .ok = result {
            result = await MnemeDatabase.read(ClientRequest(method: "GET", target: "/api/v1/export"), on: connection)
        }
        await single.stop()
        return result
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        var judgement = CheckResult("restore")
        for call in calls where call.function == "restore" && call.outcome == .ok {
            judgement.addStatistic("memories", call.output.arrayValue?.count ?? 0)
            let (exported, restored) = (call.input.arrayValue ?? [], call.output.arrayValue ?? [])
            let (wanted, found) = (Set(exported), Set(restored))
            if wanted != found || exported.count != restored.count {
                judgement.addViolation(
                    "the restored copy lacks \(wanted.subtracting(found).count) memories "
                        + "and has \(found.subtracting(wanted).count) others; "
                        + "exported \(exported.count), restored \(restored.count)",
                    events: [call.invoked])
            }
        }
        if !calls.contains(where: { $0.function == "restore" && $0.outcome == .ok }) {
            judgement.markUnknown("no export was restored")
        }
        return [SetChecker.check(calls.filter { $0.function != "restore" }), judgement]
    }
}
