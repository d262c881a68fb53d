import Client
import Foundation
import HistoryCheckers
import JSON
import ShimState

/// Puts the nodes of a run on disks that hold 2.5 times their data, and judges how they fared there.
///
/// The data is a stock of registers, written before the first fault, plus what the workload adds. The disks grow with
/// the database, so that the ratio stays the same however long the run is.
struct SmallDisks: Sendable {
    private static let valueBytes = 60_000
    private static let writerCount = 4
    /// A leader hears of a follower's room with the next heartbeats.
    private static let graceNanoseconds: Int64 = 2_000_000_000

    private let mneme: MnemeDatabase
    private let shims: Shims
    private let stockBytes: Int
    private let noise: [UInt8]
    private var stockCount: Int { stockBytes / Self.valueBytes }

    /// Sets the size of the disks, before any node starts. It is nil for a run on ordinary disks.
    init?(_ options: RunOptions, _ bed: TestBed) throws(HarnessError) {
        guard let mebibytes = options.smallDisksDataMebibytes else { return nil }
        guard let mneme = bed.mneme, let shims = mneme.options.shims else {
            throw HarnessError("--small-disks needs nodes of mneme under the disk shim")
        }
        var dice = Dice(seed: bed.seed, stream: "stock")
        self.mneme = mneme
        self.shims = shims
        stockBytes = mebibytes << 20
        noise = (0..<Self.valueBytes).map { _ in UInt8(truncatingIfNeeded: dice.next()) }
        try resize(dataBytes: UInt64(stockBytes))
    }

    private func resize(dataBytes: UInt64) throws(HarnessError) {
        for place in mneme.nodes.indices { try shims.setCapacity(place, DISK_SHIM_SIZE, bytes: dataBytes / 2 * 5) }
    }

    private func value(_ number: Int) -> [UInt8] { Array("\(number) ".utf8) + noise }

    /// - Returns: the first answer that is not a passing failure; nil when none came within half a minute.
    private func ask(_ method: String, _ number: Int, _ connection: NodeConnection) async -> HTTPResponse? {
        let request = ClientRequest(
            method: method, target: "/cluster/v1/registers/stock-\(number)", body: method == "PUT" ? value(number) : nil
        )
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline {
            // The same value may be written twice, so whatever went wrong is tried again.
            let answer = try? await connection.send(request, within: .seconds(10))
            if let answer, answer.status < 500 || Self.isForRoom(answer.bodyText) { return answer }
            guard await pause(.milliseconds(100)) else { break }
        }
        return nil
    }

    func writeStock() async throws(HarnessError) {
        let endpoint = mneme.endpoint(of: await mneme.leader() ?? 0)
        let refusal = await withTaskGroup(of: String?.self, returning: String?.self) { group in
            for writer in 0..<Self.writerCount {
                group.addTask {
                    let connection = NodeConnection(endpoint)
                    for number in stride(from: writer, to: stockCount, by: Self.writerCount) {
                        let answer = await ask("PUT", number, connection)
                        if answer?.status != 200 { return "register \(number): \(answer?.bodyText ?? "no answer")" }
                    }
                    return nil
                }
            }
            for await case let refusal? in group { return refusal }
            return nil
        }
        if let refusal { throw HarnessError("the disks did not take their data, at \(refusal)", isFinding: true) }
    }

    /// Lets the disks grow with the largest database until the run is over.
    func follow(_ bed: TestBed) async {
        var dataBytes = UInt64(stockBytes)
        while !bed.isOver, await pause(.seconds(1)) {
            for place in mneme.nodes.indices {
                let files = mneme.fileSizes(place)
                let largest = { (suffix: String) in files.filter { $0.path.hasSuffix(suffix) }.map(\.bytes).max() ?? 0 }
                dataBytes = max(dataBytes, largest("/state.db") + largest(".hnsw"))
            }
            // Disks that stay smaller only make the run harder.
            try? resize(dataBytes: dataBytes)
        }
    }

    /// The workload's judges look for what its clients wrote, and `Convergence` that all nodes hold the same.
    func judge(_ bed: TestBed) async -> Judgement {
        let logs = mneme.nodes.map {
            String(decoding: FileManager.default.contents(atPath: $0.logPath) ?? Data(), as: UTF8.self)
        }
        var judgement = Self.judge(bed.recorder.events, logs: logs)
        let connection = NodeConnection(mneme.endpoint(of: 0))
        for number in 0..<stockCount {
            guard let answer = await ask("GET", number, connection) else {
                judgement.doubt("register \(number) of the stock could not be read")
                break
            }
            if answer.bodyBytes != value(number) { judgement.violated("register \(number) of the stock is lost") }
        }
        return judgement
    }

    /// Such disks have room for the whole budget, so it is used up only while another program crowds them.
    static func judge(_ events: [Event], logs: [String]) -> Judgement {
        var judgement = Judgement("small-disks")
        var (excusedUntil, refusedCount) = (Int64.min, 0)
        for (place, event) in events.enumerated() {
            if event.function == CrowdedDiskNemesis.kind { excusedUntil = .max }
            if event.function == "end-\(CrowdedDiskNemesis.kind)" {
                excusedUntil = event.nanoseconds + graceNanoseconds
            }
            guard let error = event.error, isForRoom(error) else { continue }
            refusedCount += 1
            if event.nanoseconds > excusedUntil {
                judgement.violated("a write was refused although the budget had room: \(error)", events: [place])
            }
        }
        // `NodeLogs` finds every end that no fault explains. Want of room is no reason even during such a fault.
        let lines = logs.flatMap { $0.split(separator: "\n") }
        for line in lines where (line.contains("stopping at once") || line.hasPrefix("Error")) && isForRoom(line) {
            judgement.violated("a node ended for want of room: \(line.prefix(400))")
        }
        let installedCount = lines.count { $0.contains("installed a snapshot") }
        judgement.fact("writes_refused", refusedCount)
        judgement.fact("snapshots_installed", installedCount)
        judgement.need(installedCount, "follower that came back to a snapshot")
        return judgement
    }

    private static func isForRoom(_ text: some StringProtocol) -> Bool {
        ["nearly full", "disk is full", "No space left", "no room"].contains { text.contains($0) }
    }
}
