// What operators do while the cluster runs: leadership handed over, members replaced.
//
// Both go through the public API. A node that the cluster removed must not stay under its old number.

import Client
import JSON

public struct TransferNemesis: Nemesis {
    public let name = "transfer"
    public let summary = "leadership is handed to another node"
    public let holdMilliseconds = 0...300
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsMneme(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, let leader = await mneme.leader() else { return nil }
        let answer = await mneme.json(.post("/cluster/v1/transfer", [:]), leader, within: .seconds(8))
        return Strike(nodes: [leader]) { () async throws(HarnessError) in answer }
    }
}

public struct ReplaceNemesis: Nemesis {
    public let name = "members"
    public let summary = "a node is removed from the cluster, loses its disk, and comes back as a new member"
    public let holdMilliseconds = 200...2_000
    private static let limit = Duration.seconds(30)
    /// A removed node is told by the leader, or by whomever it asks for a vote, and begins to end. After ten seconds the
    /// others hang up on it, and that would end also one that does not listen.
    private static let hearingLimit = Duration.seconds(8)
    /// What a node says that has heard of it.
    private static let lastWords = ["was removed from the cluster", "does not take this node"]
    public init() {}

    public func problem(in bed: TestBed) async -> String? {
        if let mneme = bed.mneme, mneme.founderCount < 3 {
            return "a cluster of fewer than three nodes has none to spare"
        }
        return needsMneme(bed)
    }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, let place = await Targets.one(bed, &dice),
            let id = await mneme.nodeID(of: place),
            let helper = Targets.running(bed).filter({ $0 != place }).randomElement(using: &dice)
        else { return nil }
        let heard = NodeLogs.count(Self.lastWords, in: mneme.nodes[place].logPath)
        // One that is away meanwhile does not know, and has to learn it from those who do.
        let leader = await mneme.leader()
        let isAway = mneme.proxy != nil && leader != place && dice.chance(1, of: 3)
        let links = Link.around([place], of: mneme.nodes.count)
        if isAway { await mneme.proxy?.set(links, LinkRule(cut: .drop)) }
        // It ends by itself when it hears that it was removed.
        mneme.nodes[place].expectItsEnd()
        let request = ClientRequest.with("DELETE", "/cluster/v1/members/\(id)", ["wait_ms": 15_000])
        _ = await mneme.json(request, helper, within: .seconds(20))
        let detail: JSONValue = ["removed": .integer(Int64(id)), "away": .bool(isAway)]
        return Strike(nodes: [place], detail: detail) { () async throws(HarnessError) in
            if isAway { await mneme.proxy?.set(links, .open) }
            return try await Self.comeBack(place, id, heard, mneme)
        }
    }

    /// Whether the removal went through or not: in the end the place is taken by a voter.
    private static func comeBack(
        _ place: Int, _ id: UInt64, _ heard: Int, _ mneme: MnemeDatabase
    ) async throws(HarnessError) -> JSONValue? {
        let deadline = ContinuousClock.now + limit
        while await !mneme.hasRemoved(id) {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(100)) else {
                // It was refused, for instance because too few others answered.
                mneme.nodes[place].expectItToRun()
                try await mneme.start(place)
                return nil
            }
        }
        let deafness = await deafness(place, id, heard, mneme)
        _ = try await mneme.nodes[place].stop()
        try RunDirectory.remove(mneme.dataDirectory(of: place))
        try await mneme.join(place)
        while true {
            if let new = await mneme.nodeID(of: place), await mneme.members()?[new] == "voter" {
                if let deafness { throw deafness }
                return ["removed": .integer(Int64(id)), "joined": .integer(Int64(new))]
            }
            guard ContinuousClock.now < deadline + limit, await pause(.milliseconds(100)) else {
                throw HarnessError(
                    "\(mneme.name(of: place)) was replaced and did not become a voter within \(limit * 2)",
                    isFinding: true)
            }
            // A cluster without a leader takes nobody in; then the node ends, and asks again.
            if !mneme.nodes[place].isRunning { try await mneme.join(place) }
        }
    }
}

extension ReplaceNemesis {
    /// The leader knows that the node was removed, and every link is whole: the node has to find out. (How long it then
    /// takes to end depends on its clients.)
    /// - Parameter heard: how often it had said so before.
    /// - Returns: what is to be said of a node that does not; it is replaced first, so that the cluster is whole again.
    private static func deafness(
        _ place: Int, _ id: UInt64, _ heard: Int, _ mneme: MnemeDatabase
    ) async -> HarnessError? {
        let node = mneme.nodes[place]
        let deadline = ContinuousClock.now + hearingLimit
        while node.isRunning, NodeLogs.count(lastWords, in: node.logPath) == heard {
            guard await pause(.milliseconds(100)) else { return nil }
            guard ContinuousClock.now >= deadline else { continue }
            // A leader may have gone before its decision was final; then the node is right to run.
            guard await mneme.hasRemoved(id) else { return nil }
            return HarnessError(
                "\(node.name) was removed from the cluster and ran on for \(hearingLimit) as if it were not, though it "
                    + "could reach everybody", isFinding: true)
        }
        return nil
    }
}

extension MnemeDatabase {
    func nodeID(of place: Int) async -> UInt64? {
        await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), place)?["node_id"]?.integerValue
            .flatMap { UInt64(exactly: $0) }
    }

    /// False as well while nobody leads who could say.
    func hasRemoved(_ id: UInt64) async -> Bool {
        guard let members = await members() else { return false }
        return members[id] == nil
    }

    /// Roles by id, as the leader has them; nil while nobody leads.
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
