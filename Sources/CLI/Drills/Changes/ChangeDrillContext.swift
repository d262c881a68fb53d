import Client
import ClusterTools
import Posix

/// Runs and times the steps of a drill on a cluster under load.
///
/// A step is done only once further writes have been acknowledged, which shows that the cluster still works.
struct ChangeDrillContext: Sendable {
    private static let stepLimit = Duration.seconds(60)
    static let stepMilliseconds: Int64 = 60_000

    let cluster: LocalCluster
    let nodes: NodeRotation
    let ledger: WriteLedger
    let register: RegisterMonitor
    let writesPerStep: Int
    let client: MemoryClient

    init(
        cluster: LocalCluster, nodes: NodeRotation, ledger: WriteLedger, register: RegisterMonitor, writesPerStep: Int
    ) {
        self.cluster = cluster
        self.nodes = nodes
        self.ledger = ledger
        self.register = register
        self.writesPerStep = writesPerStep
        client = MemoryClient(
            endpoints: cluster.endpoints,
            options: ClientOptions(callTimeoutMilliseconds: 30_000, roundPauseMilliseconds: 20))
    }

    func step(
        _ name: String, _ body: () async throws(ToolError) -> Void
    ) async throws(ToolError) -> ChangeDrillReport.Step {
        let clock = ContinuousClock()
        let writes = ledger.count
        let reads = register.reads
        _ = (ledger.takeLongest(), register.takeLongest())
        let begun = clock.now
        try await body()
        let took = clock.now - begun
        try await waitForWrites(ledger.count + writesPerStep)
        let members = try await members()
        guard let leaderID = members.leaderID else { throw ToolError("after '\(name)' no leader is known") }
        return ChangeDrillReport.Step(
            name: name, milliseconds: took.milliseconds, leaderID: leaderID,
            voters: members.members.filter { $0.role == "voter" }.map(\.id), writes: ledger.count - writes,
            reads: register.reads - reads, longestWriteMilliseconds: ledger.takeLongest().milliseconds,
            longestReadMilliseconds: register.takeLongest().milliseconds)
    }

    func id(_ index: Int) -> UInt64 { cluster.layout.members[index].id }

    func nodeIndex(isLeader: Bool) async throws(ToolError) -> Int {
        let leader = try await members().leaderID
        guard let index = nodes.current.first(where: { (id($0) == leader) == isLeader }) else {
            throw ToolError("no active node is \(isLeader ? "the leader" : "a follower")")
        }
        return index
    }

    func other(than index: Int) -> Int { nodes.current.first { $0 != index } ?? index }

    func members() async throws(ToolError) -> ClusterMembers {
        do throws(ClientError) {
            return try await client.members(first: nodes.current.last)
        } catch {
            throw ToolError("list the members", error)
        }
    }

    func waitUntil(
        _ condition: String, _ isReached: (ClusterMembers) -> Bool
    ) async throws(ToolError) {
        let deadline = ContinuousClock().now + Self.stepLimit
        while true {
            let members = try await members()
            if isReached(members) { return }
            if let death = cluster.unexpectedExits().first { throw ToolError(death) }
            guard ContinuousClock().now < deadline else {
                throw ToolError(
                    "timed out after \(Self.stepLimit.milliseconds) ms waiting for: \(condition); last status:\n"
                        + MembershipText.table(members))
            }
            do { try await Task.sleep(for: ClusterPoller.pollInterval) } catch { throw ToolError("interrupted") }
        }
    }

    func call(_ doing: String, _ body: () async throws(ClientError) -> Void) async throws(ToolError) {
        do throws(ClientError) { try await body() } catch { throw ToolError(doing, error) }
    }

    private func waitForWrites(_ count: Int) async throws(ToolError) {
        guard await ledger.waitForCount(count) else {
            throw ToolError(
                "the writers stopped after \(ledger.count) acknowledgements:\n"
                    + ledger.failures.prefix(5).joined(separator: "\n"))
        }
    }
}
