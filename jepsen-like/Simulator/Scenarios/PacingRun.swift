import Raft
import SimulationCheckers

/// Sends large writes while a follower on a slower link hangs and returns, and checks the invariant of `Pace`.
///
/// Each writer admits writes as a node's `WriteQueue` does at its smallest share: it sends one at a time, and waits while
/// the earlier ones that the pace has not reached fill the share.
final class PacingRun: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private enum Hang: CaseIterable { case pause, log, apply, crash }

    private struct Writer {
        var roomsTaken = 0
        var isSending = false
        /// When its latest write was acknowledged.
        var waitingSince: UInt64
    }

    private static let second: UInt64 = 1_000_000_000
    private static let shareBytes = 256 << 10
    private static let fastBytesPerSecond = 6 << 20

    private let fixture: ScenarioFixture
    private var cluster: SimulatedCluster { fixture.cluster }
    private var random: SplitMix64
    private let leader: NodeID
    private let fast: NodeID
    private let slow: NodeID
    private let slowBytesPerSecond: Int
    private let command: [UInt8]
    private var writers: [NodeID: Writer] = [:]
    private var unnamedRefusals = 0

    init(_ fixture: ScenarioFixture) throws {
        self.fixture = fixture
        random = fixture.rng
        leader = try fixture.leader()
        fast = fixture.others(than: leader)[0]
        slow = fixture.others(than: leader)[1]
        slowBytesPerSecond = random.pick([512, 1_024, 2_048, 4_096]) << 10
        let writeBytes = min(random.pick([10, 60, 200, 600, 1_000]) << 10, slowBytesPerSecond)
        // Without a session, the command changes no register.
        command = RegisterCommand.encode(Request(client: 2, sequence: 1, action: .write), paddingBytes: writeBytes)
    }

    func perform() throws {
        for from in fixture.nodes {
            for to in fixture.others(than: from) {
                let rate = to == slow ? slowBytesPerSecond : Self.fastBytesPerSecond
                cluster.network.limit(from: from, to: to, bytesPerSecond: rate)
            }
        }
        // Each writer gets its share once a second in any case, which the slow link must exceed.
        let writerCount = slowBytesPerSecond >= 1 << 20 ? 1 + random.next(below: 2) : 1
        for node in [leader, fast].shuffled(using: &random).prefix(writerCount) {
            writers[node] = Writer(waitingSince: fixture.now)
            write(on: node)
        }
        fixture.trace?("\(writerCount) writers of \(command.count) bytes, and \(slowBytesPerSecond) bytes/s to \(slow)")
        try run(seconds: 3, waitSecondsMax: pacedWaitSeconds)
        try hang(random.pick(Hang.allCases), seconds: Double(random.pick([1_500, 2_000, 4_000])) / 1_000)
        try catchUp()
        // The writes now depend on the slow voter, so they show whether it is level.
        let waitSecondsMax = pacedWaitSeconds + 1 + 4 * slowSeconds
        cluster.crash(fast, .kill)
        writers = [leader: writers[leader] ?? Writer(waitingSince: fixture.now)]
        write(on: leader)
        try run(seconds: 10, waitSecondsMax: waitSecondsMax)
    }

    /// The time that one write takes on the slow link.
    private var slowSeconds: Double { Double(command.count) / Double(slowBytesPerSecond) }
    /// A second, or the time in which the pace passes one write of each writer, and the time on the fast links.
    private var pacedWaitSeconds: Double { max(1, 1.5 * Double(writers.count) * slowSeconds) + 0.2 + fastSeconds }
    private var fastSeconds: Double { Double((writers.count + 1) * command.count) / Double(Self.fastBytesPerSecond) }

    private var backlogBytes: Int {
        let applied = [leader, slow].map { Int(cluster.status($0)?.applied.rawValue ?? 0) }
        return (applied[0] - applied[1]) * command.count
    }

    private func hang(_ hang: Hang, seconds: Double) throws {
        fixture.trace?("\(slow) hangs for \(seconds) s: \(hang)")
        let nanoseconds = UInt64(seconds * Double(Self.second))
        switch hang {
        case .pause: cluster.node(slow).pause()
        case .log: cluster.stall(slow, .log, forNanoseconds: nanoseconds)
        case .apply: cluster.stall(slow, .apply, forNanoseconds: nanoseconds)
        case .crash: cluster.crash(slow, .kill)
        }
        // A disk hangs only once the next entry has arrived.
        let noticeSeconds = 1.2 + (hang == .log || hang == .apply ? slowSeconds : 0)
        try run(seconds: min(seconds, noticeSeconds + fastSeconds), waitSecondsMax: pacedWaitSeconds + noticeSeconds)
        try run(seconds: seconds - noticeSeconds - fastSeconds, waitSecondsMax: 0.2 + fastSeconds)
        cluster.node(slow).resume()
        guard hang == .crash else { return }
        // What was sent to the former process has ended with its connection.
        cluster.network.dropInFlightMessages(to: slow)
        cluster.network.limit(from: leader, to: slow, bytesPerSecond: slowBytesPerSecond)
        try cluster.start(slow)
    }

    private func catchUp() throws {
        let levelBytes = 3 * command.count + slowBytesPerSecond
        // The voter gains a third of its rate, or what the writers' shares leave.
        let gain = min(slowBytesPerSecond / 3, slowBytesPerSecond - writers.count * Self.shareBytes)
        // The pace advances by whole writes, and the heartbeat that asks for the voter's progress waits behind another.
        let waitSecondsMax = pacedWaitSeconds + max(0.5, 2 * slowSeconds)
        var limit = 0
        var seconds = 0
        while backlogBytes > levelBytes, seconds <= limit {
            // The voter's disk counts as slow for a few more writes, during which the backlog can grow.
            if seconds < 10 { limit = max(limit, seconds + 10 + 3 * backlogBytes / (2 * gain)) }
            fixture.trace?("\(fixture.now / 1_000) us \(slow) is \(backlogBytes) bytes behind")
            try run(seconds: 1, waitSecondsMax: waitSecondsMax)
            seconds += 1
        }
        guard backlogBytes <= levelBytes else {
            throw ScenarioError("\(slow) does not become level in \(limit) s: \(backlogBytes) bytes are left")
        }
        fixture.trace?("\(fixture.now / 1_000) us \(slow) is level")
    }

    private func run(seconds: Double, waitSecondsMax: Double) throws {
        for _ in 0..<max(0, Int(seconds * 10)) {
            cluster.run(forNanoseconds: Self.second / 10)
            let waited = Double(fixture.now - (writers.values.map(\.waitingSince).min() ?? 0)) / Double(Self.second)
            if waited > waitSecondsMax { throw ScenarioError("a write waits for \(waited) s, not \(waitSecondsMax)") }
            let status = cluster.status(leader)
            let named = (status?.silentMembers ?? []) + (status?.stalledMembers.map(\.id) ?? [])
            let refuses = cluster.raft(slow)?.isFarBehind == true && !cluster.node(slow).isPaused
            unnamedRefusals = refuses && !named.contains(slow) ? unnamedRefusals + 1 : 0
            if unnamedRefusals > 2 { throw ScenarioError("\(slow) refuses reads, but counts as working") }
        }
    }

    private func write(on id: NodeID) {
        guard let writer = writers[id], let node = cluster.raft(id), !writer.isSending,
            writer.roomsTaken == 0 || (writer.roomsTaken + 1) * command.count <= Self.shareBytes
        else { return }
        writers[id]?.isSending = true
        writers[id]?.roomsTaken += 1
        node.propose(command, timeoutNanoseconds: 10 * Self.second) { [weak self, unowned node] result in
            // Any other result leaves the writer waiting, which is reported.
            guard let self, case .applied(let index, _) = result else { return }
            writers[id]?.isSending = false
            writers[id]?.waitingSince = fixture.now
            node.waitForLaggingVoters(toApply: index) { [weak self] in
                self?.writers[id]?.roomsTaken -= 1
                self?.write(on: id)
            }
            write(on: id)
        }
    }
}
