import JSON
import Testing

@testable import Client
@testable import ClusterTools

/// The id and the membership change that a node without data asks for.
@Suite struct JoinPlanTests {
    private typealias Row = (id: Int64, host: String, role: String, hasConnected: Bool)
    private static let founders: [Row] = [(1, "a", "voter", true), (2, "b", "voter", true), (3, "c", "voter", true)]

    private func plan(
        at host: String, in rows: [Row] = founders, skipped: ClosedRange<Int64>? = nil, running: Set<UInt64> = [1],
        _ adjust: (inout JoinPlan.Request) -> Void = { _ in }
    ) throws -> JoinPlan {
        let members = rows.map { row -> JSONValue in
            [
                "id": .integer(row.id), "address": .string("\(row.host):9177"), "role": .string(row.role),
                "incarnation": row.hasConnected ? .string("1f") : .null,
            ]
        }
        let ranges: [JSONValue] =
            skipped.map { [["first": .integer($0.lowerBound), "last": .integer($0.upperBound)]] } ?? []
        let document: JSONValue = [
            "cluster_id": .string("mneme"), "node_id": .integer(1), "term": .integer(1), "members": .array(members),
            "next_free_id": .integer((rows.map(\.id).max() ?? 0) + 1), "skipped_ids": .array(ranges),
        ]
        var request = JoinPlan.Request(member: NewMember(address: "\(host):9177"))
        adjust(&request)
        return JoinPlan(request, in: try #require(ClusterMembers.read(document).members), running: running)
    }

    @Test func `a member at the same address is replaced only with consent, and never while it runs`() throws {
        #expect(try plan(at: "c").problems.first?.contains("mneme cluster remove 3") == true)
        let allowed = try plan(at: "c") { ($0.replacesLostMembers, $0.preferredID) = (true, 3) }
        #expect(allowed.problems.isEmpty && allowed.member.replaces == 3 && allowed.member.id == nil)
        let running = try plan(at: "c", running: [1, 3]) { $0.replacesLostMembers = true }
        #expect(running.problems.first?.contains("is running") == true)
    }

    @Test func `the lowest certified id that was never used is taken`() throws {
        let rows: [Row] = [Self.founders[0], Self.founders[1], (103, "c", "voter", true)]
        #expect(try plan(at: "d", in: rows, skipped: 4...102) { $0.certifiedIDs = [3, 4, 104] }.member.id == 4)
        #expect(try plan(at: "d", in: rows, skipped: 4...102) { $0.certifiedIDs = [3, 103, 203] }.member.id == 203)
        let spent = try plan(at: "d", in: rows, skipped: 4...102) { $0.certifiedIDs = [3, 103] }
        #expect(spent.problems.count == 1 && spent.problems[0].contains("--nodes 104=d`"))
    }

    @Test func `a registered id is reused only if no node has connected under it`() throws {
        func again(hasConnected: Bool) throws -> JoinPlan {
            try plan(at: "c", in: Self.founders + [(103, "c", "joining", hasConnected)], skipped: 4...102) {
                ($0.replacesLostMembers, $0.certifiedIDs) = (true, [3, 103, 203])
            }
        }
        let (repeated, lostTwice) = (try again(hasConnected: false), try again(hasConnected: true))
        #expect(repeated.member.id == 103 && repeated.member.replaces == 3 && repeated.removals.isEmpty)
        #expect(lostTwice.member.id == 203 && lostTwice.member.replaces == 3 && lostTwice.removals == [103])
    }

    @Test func `all problems are reported together`() throws {
        let refused = try plan(at: "c") { ($0.member.id, $0.member.replaces, $0.certifiedIDs) = (3, 7, [3]) }
        #expect(refused.problems.count == 4, "\(refused.problems)")
    }
}
