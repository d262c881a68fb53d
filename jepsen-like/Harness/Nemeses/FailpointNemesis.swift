import JSON
import Randomness

/// Makes a node kill itself at a failpoint, a named point in its code that an external signal would be unlikely to hit.
///
/// Only test builds have failpoints. The evidence is the node's last log message. No node may be left running with a
/// failpoint still armed.
public struct FailpointNemesis: Nemesis {
    public let name: String
    public let summary: String
    public let holdMilliseconds = 0...300
    /// The failpoints that are reached only while a snapshot is received or installed.
    static let snapshotPoints = [
        "snapshot.received", "install.begin", "install.generation-made", "install.file-moved", "install.file-synced",
        "install.opened", "install.switched",
    ]
    static let writingPoints = [
        "checkpoint.done", "log.cut", "log.segment-made", "log.written", "log.synced",
    ]
    private static let limit = Duration.seconds(8)
    private static let truncationTimeout = Duration.seconds(12)
    private let points: [String]

    /// - Parameter isOnlyInstalls: Whether to leave out the failpoints that ordinary writes reach.
    public init(isOnlyInstalls: Bool = false) {
        name = isOnlyInstalls ? "failpoint-install" : "failpoint"
        summary =
            "a test build is killed at a failpoint"
            + (isOnlyInstalls ? ", in the middle of a snapshot installation" : "")
        points = Self.snapshotPoints + (isOnlyInstalls ? [] : Self.writingPoints)
    }

    public func skipReason(in bed: TestBed) async -> String? {
        if let mneme = bed.mneme, !mneme.options.isTestBuild {
            return "failpoints require a test build and --test-build"
        }
        return needsMneme(bed) ?? needsNodes(3, bed)
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, Targets.running(bed).count == mneme.nodes.count,
            let nodeIndex = await Targets.one(bed, &rng)
        else { return nil }
        let point = rng.pick(points)
        let node = mneme.nodes[nodeIndex]
        try await node.kill()
        if Self.snapshotPoints.contains(point), await !Self.forceSnapshot(nodeIndex, mneme) {
            try await mneme.start(nodeIndex)
            return nil
        }
        let before = Self.hitCount(node, at: point)
        try await mneme.start(nodeIndex, dyingAt: point)
        // Log segments are created and removed only after megabytes of writes.
        let bytes = point.hasPrefix("log.") ? FillerWrites.bytesMax : 3_000
        let isDead = await FillerWrites.write(mneme, bytes: bytes, within: Self.limit) { !node.isRunning }
        let isReached = Self.hitCount(node, at: point) > before
        let detail: JSONValue = ["point": .string(point)]
        return InjectedFault(nodes: [nodeIndex], detail: detail) { () async throws(HarnessError) in
            // Restart the node even if it never reached the failpoint, or it would die at some later time.
            try await node.kill()
            try await mneme.start(nodeIndex)
            guard isReached || !isDead else {
                throw HarnessError(
                    "\(node.name) exited before it reached the failpoint \(point)\(NodeLogs.tail(node.logPath))",
                    isFinding: true)
            }
            return isReached ? detail : nil
        }
    }

    /// Makes the stopped node need a snapshot. It may have been the leader, so this first waits for an election.
    private static func forceSnapshot(_ nodeIndex: Int, _ mneme: MnemeDatabase) async -> Bool {
        let deadline = ContinuousClock.now + .seconds(5)
        while await mneme.leader() == nil {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(50)) else { return false }
        }
        return await mneme.truncateLogBeyond(nodeIndex, within: truncationTimeout) != nil
    }

    /// Counts the log messages in which the node reported reaching this failpoint.
    private static func hitCount(_ node: NodeProcess, at point: String) -> Int {
        NodeLogs.count(["failpoint \(point) reached"], in: node.logPath)
    }
}
