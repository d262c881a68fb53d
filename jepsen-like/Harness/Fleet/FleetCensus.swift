import Client
import ClusterTools
import HistoryCheckers
import JSON

/// Checks a fleet after the last fault: no move is left unfinished, exactly one shard serves each namespace, and every
/// memory in a shard's database is one that it serves.
///
/// A source removes its rows in steps after a move, so a difference counts only if it lasts.
enum FleetCensus {
    private static let limit = Duration.seconds(60)

    /// - Returns: Nil for a single cluster.
    static func check(_ bed: TestBed) async -> CheckResult? {
        guard let mneme = bed.mneme, mneme.shards.count > 1 else { return nil }
        let deadline = ContinuousClock.now + limit
        while true {
            var judgement = CheckResult("ownership")
            do throws(ClientError) { try await count(mneme, bed, &judgement) } catch {
                judgement.markUnknown("the shards could not be counted: \(error)")
            }
            guard judgement.validity != .valid, ContinuousClock.now < deadline, await pause(.milliseconds(500)) else {
                return judgement
            }
        }
    }

    private static func count(
        _ mneme: MnemeDatabase, _ bed: TestBed, _ judgement: inout CheckResult
    ) async throws(ClientError) {
        var owners: [String: [String]] = [:]
        var mapVersions: Set<Int> = []
        for (name, nodeIndices) in zip(mneme.shardNames, mneme.shards) {
            let client = bed.client(of: nodeIndices)
            let status = try await FleetClient(client).status()
            mapVersions.insert(status?.mapVersion ?? -1)
            if let move = status?.move { judgement.addViolation("\(name) still takes part in move \(move.number)") }
            let served = try await namespaces(of: name, client)
            for namespace in served.keys { owners[namespace, default: []].append(name) }
            let tables = try await client.document("GET", "/cluster/v1/digests?tables=true")["tables"]?.arrayValue
            let stored = tables?.first { $0["table"] == "memories" }?["rows"]?.integerValue ?? -1
            let servedCount = served.values.reduce(0, +)
            if stored != servedCount {
                judgement.addViolation("\(name) stores \(stored) memories, but serves \(servedCount)")
            }
            judgement.addStatistic("memories_\(name)", stored)
        }
        if mapVersions.count > 1 { judgement.addViolation("the shards have different maps: \(mapVersions.sorted())") }
        for namespace in Set(owners.keys).union(FleetWorkload.keptNamespaces).sorted()
        where owners[namespace]?.count != 1 {
            judgement.addViolation("the shards that serve \(namespace) are \(owners[namespace] ?? []), not exactly one")
        }
    }

    /// Returns the number of memories in each namespace that this shard alone serves.
    private static func namespaces(of shard: String, _ client: MemoryClient) async throws(ClientError) -> [String: Int]
    {
        let request = ClientRequest(
            method: "GET", target: "/api/v1/namespaces", headers: [.init("X-Mneme-Shard", shard)])
        return FleetWorkload.counts(.object(try client.object(try await client.send(request))))
    }
}
