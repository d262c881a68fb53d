import Client
import Foundation
import HistoryCheckers
import JSON
import Randomness
import ShimState

/// Runs the nodes on disks that hold 2.5 times their data, and checks that they cope.
///
/// The data consists of preloaded registers, written before the first fault, plus the workload's writes. The disks grow
/// with the database, so that the ratio stays the same however long the run is.
struct SmallDisks: Sendable {
    private static let valueBytes = 60_000
    private static let writerCount = 4
    /// How long writes may still be refused after a disk is freed. The leader learns of a follower's free space from
    /// the next heartbeats.
    private static let graceNanoseconds: Int64 = 2_000_000_000

    private let mneme: MnemeDatabase
    private let shims: Shims
    private let preloadBytes: Int
    private let noise: [UInt8]
    private var preloadCount: Int { preloadBytes / Self.valueBytes }

    /// Sets the disk sizes before any node starts. Returns nil for a run on normal disks.
    init?(_ options: RunOptions, _ bed: TestBed) throws(HarnessError) {
        guard let mebibytes = options.smallDisksDataMebibytes else { return nil }
        guard let mneme = bed.mneme, let shims = mneme.options.shims else {
            throw HarnessError("--small-disks requires Mneme nodes that run with the disk shim")
        }
        var rng = SplitMix64(seed: bed.seed, stream: "stock")
        self.mneme = mneme
        self.shims = shims
        preloadBytes = mebibytes << 20
        noise = (0..<Self.valueBytes).map { _ in UInt8(truncatingIfNeeded: rng.next()) }
        try resize(dataBytes: UInt64(preloadBytes))
    }

    private func resize(dataBytes: UInt64) throws(HarnessError) {
        for nodeIndex in mneme.nodes.indices {
            try shims.setCapacity(nodeIndex, DISK_SHIM_SIZE, bytes: dataBytes / 2 * 5)
        }
    }

    private func value(_ number: Int) -> [UInt8] { Array("\(number) ".utf8) + noise }

    /// Returns the first response that is not a transient failure, or nil if there is none within 30 seconds.
    private func sendWithRetries(_ method: String, _ number: Int, _ connection: NodeConnection) async -> HTTPResponse? {
        let request = ClientRequest(
            method: method, target: "/cluster/v1/registers/stock-\(number)", body: method == "PUT" ? value(number) : nil
        )
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline {
            // Writing the same value twice is harmless, so any error is retried.
            let response = try? await connection.send(request, within: .seconds(10))
            if let response, response.status < 500 || Self.isOutOfSpace(response.bodyText) { return response }
            guard await pause(.milliseconds(100)) else { break }
        }
        return nil
    }

    func preload() async throws(HarnessError) {
        let endpoint = mneme.endpoint(of: await mneme.leader() ?? 0)
        let refusal = await withTaskGroup(of: String?.self, returning: String?.self) { group in
            for writer in 0..<Self.writerCount {
                group.addTask {
                    let connection = NodeConnection(endpoint)
                    for number in stride(from: writer, to: preloadCount, by: Self.writerCount) {
                        let response = await sendWithRetries("PUT", number, connection)
                        if response?.status != 200 { return "register \(number): \(response?.bodyText ?? "no answer")" }
                    }
                    return nil
                }
            }
            for await case let refusal? in group { return refusal }
            return nil
        }
        if let refusal { throw HarnessError("preloading the data failed at \(refusal)", isFinding: true) }
    }

    /// Grows the disks with the largest database until the run is over.
    func growWithData(_ bed: TestBed) async {
        var dataBytes = UInt64(preloadBytes)
        while !bed.isOver, await pause(.seconds(1)) {
            for nodeIndex in mneme.nodes.indices {
                let files = mneme.fileSizes(nodeIndex)
                let largest = { (suffix: String) in files.filter { $0.path.hasSuffix(suffix) }.map(\.bytes).max() ?? 0 }
                dataBytes = max(dataBytes, largest("/state.db") + largest(".hnsw") + largest(".floats"))
            }
            // If resizing fails, the disks stay smaller, which only makes the test stricter.
            try? resize(dataBytes: dataBytes)
        }
    }

    /// Checks the history, the logs and the preloaded registers. The workload's checkers cover the clients' writes, and
    /// `Convergence` checks that the nodes agree.
    func check(_ bed: TestBed) async -> CheckResult {
        let logs = mneme.nodes.map {
            String(decoding: FileManager.default.contents(atPath: $0.logPath) ?? Data(), as: UTF8.self)
        }
        var judgement = Self.check(bed.recorder.events, logs: logs)
        let connection = NodeConnection(mneme.endpoint(of: 0))
        for number in 0..<preloadCount {
            guard let response = await sendWithRetries("GET", number, connection) else {
                judgement.markUnknown("preloaded register \(number) could not be read")
                break
            }
            if response.bodyBytes != value(number) { judgement.addViolation("preloaded register \(number) is lost") }
        }
        return judgement
    }

    /// Checks that writes are refused for lack of space only during a `crowded-disk` fault. At other times the disks
    /// are large enough for the whole space budget.
    static func check(_ events: [Event], logs: [String]) -> CheckResult {
        var judgement = CheckResult("small-disks")
        var (excusedUntil, refusedCount) = (Int64.min, 0)
        for (position, event) in events.enumerated() {
            if event.function == CrowdedDiskNemesis.kind { excusedUntil = .max }
            if event.function == "end-\(CrowdedDiskNemesis.kind)" {
                excusedUntil = event.nanoseconds + graceNanoseconds
            }
            guard let error = event.error, isOutOfSpace(error) else { continue }
            refusedCount += 1
            if event.nanoseconds > excusedUntil {
                judgement.addViolation(
                    "a write was refused although the disk budget had free space: \(error)", events: [position])
            }
        }
        // `NodeLogs` reports exits that no fault explains. Lack of space is not a valid reason to exit even during a
        // fault.
        let lines = logs.flatMap { $0.split(separator: "\n") }
        for line in lines where (line.contains("stopping at once") || line.hasPrefix("Error")) && isOutOfSpace(line) {
            judgement.addViolation("a node exited because its disk was full: \(line.prefix(400))")
        }
        let installedCount = lines.count { $0.contains("installed a snapshot") }
        judgement.addStatistic("writes_refused", refusedCount)
        judgement.addStatistic("snapshots_installed", installedCount)
        judgement.requireAny(installedCount, "follower that caught up from a snapshot")
        return judgement
    }

    private static func isOutOfSpace(_ text: some StringProtocol) -> Bool {
        ["nearly full", "disk is full", "No space left", "not enough disk space"].contains { text.contains($0) }
    }
}
