import JSON

/// A node dies at a named point of its own code, which no signal from outside would hit.
///
/// Only test builds have these points. The evidence is the node's last message. No node may be left running with a
/// point still armed.
public struct FailpointNemesis: Nemesis {
    public let name: String
    public let summary: String
    public let holdMilliseconds = 0...300
    /// Those that come only with a snapshot.
    static let snapshotPoints = [
        "snapshot.received", "install.begin", "install.generation-made", "install.file-moved", "install.file-synced",
        "install.opened", "install.switched",
    ]
    static let writingPoints = [
        "checkpoint.done", "log.cut", "log.segment-made", "log.written", "log.synced",
    ]
    private static let limit = Duration.seconds(8)
    private static let outrunLimit = Duration.seconds(12)
    private let points: [String]

    /// - Parameter isOnlyInstalls: leaves out the points that ordinary writes lead to.
    public init(isOnlyInstalls: Bool = false) {
        name = isOnlyInstalls ? "failpoint-install" : "failpoint"
        summary =
            "a node of a test build dies at a named point of its code"
            + (isOnlyInstalls ? ", half-way through an install" : "")
        points = Self.snapshotPoints + (isOnlyInstalls ? [] : Self.writingPoints)
    }

    public func problem(in bed: TestBed) async -> String? {
        if let mneme = bed.mneme, !mneme.options.isTestBuild {
            return "the nodes have no such points, unless they are a test build and --test-build says so"
        }
        return needsMneme(bed) ?? needsNodes(3, bed)
    }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, Targets.running(bed).count == mneme.nodes.count,
            let place = await Targets.one(bed, &dice)
        else { return nil }
        let point = dice.pick(points)
        let node = mneme.nodes[place]
        try await node.kill()
        if Self.snapshotPoints.contains(point), await !Self.outrun(place, mneme) {
            try await mneme.start(place)
            return nil
        }
        let before = Self.deaths(node, at: point)
        try await mneme.start(place, dyingAt: point)
        // Log files go and come only after megabytes.
        let bytes = point.hasPrefix("log.") ? Ballast.bytesMax : 3_000
        let isDead = await Ballast.write(mneme, bytes: bytes, within: Self.limit) { !node.isRunning }
        let isReached = Self.deaths(node, at: point) > before
        let detail: JSONValue = ["point": .string(point)]
        return Strike(nodes: [place], detail: detail) { () async throws(HarnessError) in
            // One that never came there would die some other time.
            try await node.kill()
            try await mneme.start(place)
            guard isReached || !isDead else {
                throw HarnessError(
                    "\(node.name) was to die at \(point) and ended before it\(NodeLogs.tail(node.logPath))",
                    isFinding: true)
            }
            return isReached ? detail : nil
        }
    }

    /// The others may still have to elect a leader: this node may have been it.
    private static func outrun(_ place: Int, _ mneme: MnemeDatabase) async -> Bool {
        let deadline = ContinuousClock.now + .seconds(5)
        while await mneme.leader() == nil {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(50)) else { return false }
        }
        return await mneme.outrun(place, within: outrunLimit) != nil
    }

    /// How often the node has said that it dies there.
    private static func deaths(_ node: NodeProcess, at point: String) -> Int {
        NodeLogs.count(["failpoint \(point) reached"], in: node.logPath)
    }
}
