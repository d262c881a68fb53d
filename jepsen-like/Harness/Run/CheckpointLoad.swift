import Client
import HistoryCheckers
import JSON

/// Makes nodes with default settings run background checkpoints, and counts those.
///
/// A node starts one after 32 MiB of pages, unless the log's size has caused an ordinary checkpoint first. So these
/// writes fill many pages, and compress to almost nothing in the log.
struct CheckpointLoad: Sendable {
    private static let metric = "mneme_storage_background_checkpoints_total"
    /// How long slow nodes get for their first checkpoint, even if the faults end sooner.
    private static let firstCheckpointTime = Duration.seconds(90)
    let bed: TestBed

    /// Runs until the clients stop. The result is inconclusive without a background checkpoint.
    func run() async -> CheckResult {
        let writing = Task { await write() }
        let deadline = ContinuousClock.now + Self.firstCheckpointTime
        // A node's counter starts again with each process.
        var counts: [Int32: Int] = [:]
        var total: Int { counts.values.reduce(0, +) }
        while !bed.isStoppingClients || (total == 0 && .now < deadline), await pause(.milliseconds(500)) {
            for nodeIndex in Targets.running(bed) {
                guard let process = bed.database.nodes[nodeIndex].processID else { continue }
                counts[process] = max(await count(of: nodeIndex), counts[process] ?? 0)
            }
        }
        writing.cancel()
        await writing.value
        var result = CheckResult("checkpoints", subject: .harness)
        result.addStatistic("background_checkpoints", total)
        if total == 0 { result.markUnknown("no node ran a background checkpoint") }
        return result
    }

    private func write() async {
        var number = 0
        while await pause(.milliseconds(80)) {
            number += 1
            // SQLite does not write a page whose content is unchanged.
            let value = String(repeating: "\(number % 10)", count: 1 << 20)
            let step: JSONValue = ["op": "put", "space": ["ballast"], "key": "pages", "value": .string(value)]
            let endpoint = bed.database.endpoint(of: number % bed.database.initialMemberCount)
            _ = await NodeConnection(endpoint).json(.post("/api/v2/write", ["steps": [step]]), within: .seconds(3))
        }
    }

    private func count(of nodeIndex: Int) async -> Int {
        let connection = NodeConnection(bed.database.endpoint(of: nodeIndex))
        // A node under a fault may not respond.
        let response = try? await connection.send(ClientRequest(method: "GET", target: "/metrics"), within: .seconds(3))
        let line = response?.bodyText.split(separator: "\n").first { $0.hasPrefix(Self.metric) }
        return line?.split(separator: " ").last.flatMap { Int($0) } ?? 0
    }
}
