// Nemeses for operator actions on a running cluster: leadership transfer and member replacement.
//
// Both use the public API. A node that was removed from the cluster must not keep running under its old id.

import Client
import JSON
import Randomness

/// Makes the leader transfer leadership to another node.
public struct TransferNemesis: Nemesis {
    public let name = "transfer"
    public let summary = "leadership is transferred to another node"
    public let holdMilliseconds = 0...300
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsMneme(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let leader = await mneme.leader() else { return nil }
        let result = await mneme.json(.post("/cluster/v1/transfer", [:]), leader, within: .seconds(8))
        return InjectedFault(nodes: [leader]) { () async throws(HarnessError) in result }
    }
}

/// Removes a member, deletes its data directory and makes it rejoin under a new id.
public struct ReplaceNemesis: Nemesis {
    public let name = "members"
    public let summary = "a node is removed from the cluster, loses its data and rejoins as a new member"
    public let holdMilliseconds = 200...2_000
    private static let limit = Duration.seconds(30)
    /// How long a removed node may take to learn of its removal, from the leader or from a node that it asks for a
    /// vote. It is below ten seconds, when the others disconnect the node, because that would also stop a node that
    /// ignores the notice.
    private static let removalNoticeTimeout = Duration.seconds(8)
    /// The log messages of a node that has learned of its removal.
    private static let removalMessages = ["was removed from the cluster", "cluster rejects this node"]
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? {
        if let mneme = bed.mneme, mneme.initialMemberCount < 3 {
            return "a cluster of fewer than three nodes cannot lose a node"
        }
        return needsMneme(bed)
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let nodeIndex = await Targets.one(bed, &rng),
            let id = await mneme.nodeID(of: nodeIndex),
            let helper = Targets.running(bed).filter({ $0 != nodeIndex }).randomElement(using: &rng)
        else { return nil }
        let heard = NodeLogs.count(Self.removalMessages, in: mneme.nodes[nodeIndex].logPath)
        // Sometimes the node is partitioned during its removal, and must learn of it from the others afterwards.
        let leader = await mneme.leader()
        let isAway = mneme.proxy != nil && leader != nodeIndex && rng.chance(1, of: 3)
        let links = Link.around([nodeIndex], of: mneme.nodes.count)
        if isAway { await mneme.proxy?.set(links, LinkRule(cut: .drop)) }
        // The node exits by itself when it learns of its removal.
        mneme.nodes[nodeIndex].allowExit()
        let request = ClientRequest.with("DELETE", "/cluster/v1/members/\(id)", ["wait_ms": 15_000])
        _ = await mneme.json(request, helper, within: .seconds(20))
        let detail: JSONValue = ["removed": .integer(Int64(id)), "away": .bool(isAway)]
        return InjectedFault(nodes: [nodeIndex], detail: detail) { () async throws(HarnessError) in
            if isAway { await mneme.proxy?.set(links, .open) }
            return try await Self.rejoin(nodeIndex, id, heard, mneme)
        }
    }

    /// Makes sure that the node ends up as a voter again, whether or not the removal succeeded.
    private static func rejoin(
        _ nodeIndex: Int, _ id: UInt64, _ heard: Int, _ mneme: MnemeDatabase
    ) async throws(HarnessError) -> JSONValue? {
        let deadline = ContinuousClock.now + limit
        while await !mneme.hasRemoved(id) {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(100)) else {
                // The removal was refused, for example because there was no quorum.
                mneme.nodes[nodeIndex].disallowExit()
                try await mneme.start(nodeIndex)
                return nil
            }
        }
        let violation = await checkRemovalIsNoticed(nodeIndex, id, heard, mneme)
        _ = try await mneme.nodes[nodeIndex].stop()
        try RunDirectory.remove(mneme.dataDirectory(of: nodeIndex))
        try await mneme.join(nodeIndex)
        while true {
            if let new = await mneme.nodeID(of: nodeIndex), await mneme.members()?[new] == "voter" {
                if let violation { throw violation }
                return ["removed": .integer(Int64(id)), "joined": .integer(Int64(new))]
            }
            guard ContinuousClock.now < deadline + limit, await pause(.milliseconds(100)) else {
                throw HarnessError(
                    "\(mneme.name(of: nodeIndex)) was replaced and did not become a voter within \(limit * 2)",
                    isFinding: true)
            }
            // A cluster without a leader cannot add a member. The node then exits, so it is started again.
            if !mneme.nodes[nodeIndex].isRunning { try await mneme.join(nodeIndex) }
        }
    }
}

extension ReplaceNemesis {
    /// Checks that a removed node learns of its removal once the leader has recorded it and all links are healed. The
    /// time that the node then takes to exit depends on its clients and is not checked.
    /// - Parameter heard: The number of removal messages that were already in the node's log.
    /// - Returns: The violation, if any. The caller throws it after replacing the node, so that the cluster is complete
    ///   again.
    private static func checkRemovalIsNoticed(
        _ nodeIndex: Int, _ id: UInt64, _ heard: Int, _ mneme: MnemeDatabase
    ) async -> HarnessError? {
        let node = mneme.nodes[nodeIndex]
        let deadline = ContinuousClock.now + removalNoticeTimeout
        while node.isRunning, NodeLogs.count(removalMessages, in: node.logPath) == heard {
            guard await pause(.milliseconds(100)) else { return nil }
            guard ContinuousClock.now >= deadline else { continue }
            // The leader may have failed before the removal was committed. The node is then right to keep running.
            guard await mneme.hasRemoved(id) else { return nil }
            return HarnessError(
                """
                \(node.name) was removed from the cluster but kept running as a member for \(removalNoticeTimeout), \
                although it could reach all other nodes
                """,
                isFinding: true)
        }
        return nil
    }
}

extension MnemeDatabase {
    func nodeID(of nodeIndex: Int) async -> UInt64? {
        await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), nodeIndex)?["node_id"]?.integerValue
            .flatMap { UInt64(exactly: $0) }
    }

    /// Returns whether the leader's member list lacks this id. Returns false if there is no leader.
    func hasRemoved(_ id: UInt64) async -> Bool {
        guard let members = await members() else { return false }
        return members[id] == nil
    }

    /// Returns the leader's view of the members' roles, keyed by id, or nil if there is no leader.
    func members() async -> [UInt64: String]? {
        guard let leader = await leader(),
            let rows = await json(ClientRequest(method: "GET", target: "/cluster/v1/members"), leader)?["members"]?
                .arrayValue
        else { return nil }
        return Dictionary(
            rows.map { (UInt64($0["id"]?.integerValue ?? 0), $0["role"]?.stringValue ?? "") },
            uniquingKeysWith: { first, _ in first })
    }
}
