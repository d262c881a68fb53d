import Client
import ClusterTools
import Posix

/// The steps of the membership drill.
///
/// A step is done when the cluster shows the final configuration and any removed node has exited by itself.
struct MembershipScenario: Sendable {
    /// How long a removed node may take to finish its requests and exit.
    private static let exitLimit = Duration.seconds(20)

    let context: ChangeDrillContext
    private var cluster: LocalCluster { context.cluster }
    private var nodes: NodeRotation { context.nodes }

    /// - Parameter ended: Called with each step's measurements as the step ends.
    func play(_ ended: (ChangeDrillReport.Step) -> Void) async throws(ToolError) {
        let initialCount = cluster.layout.initialMemberCount
        ended(try await context.step("\(initialCount) initial members, no change") { () throws(ToolError) in })
        for index in initialCount..<initialCount + 2 {
            let id = cluster.layout.members[index].id
            ended(
                try await context.step("node \(id) joins") { () throws(ToolError) in
                    try await self.join(index, replacing: nil)
                })
        }
        let follower = try await context.nodeIndex(isLeader: false)
        ended(
            try await context.step("node \(context.id(follower)) is removed, a follower") { () throws(ToolError) in
                try await self.remove(follower, through: context.other(than: follower))
            })
        let leader = try await context.nodeIndex(isLeader: true)
        ended(
            try await context.step("node \(context.id(leader)) is removed, the leader") { () throws(ToolError) in
                // Send the request to the leader itself, to check that it responds before it exits.
                try await self.remove(leader, through: leader)
            })
        let replaced = try await context.nodeIndex(isLeader: false)
        let new = initialCount + 2
        ended(
            try await context.step("node \(context.id(new)) replaces node \(context.id(replaced))") {
                () throws(ToolError) in
                try await self.join(new, replacing: replaced)
                try await self.awaitExit(replaced)
            })
        ended(
            try await context.step("leadership is handed over") { () throws(ToolError) in
                try await context.call("hand over leadership") { () throws(ClientError) in
                    _ = try await context.client.transferLeadership(
                        to: nil, waitMilliseconds: ChangeDrillContext.stepMilliseconds)
                }
            })
    }

    // MARK: steps

    private func join(_ index: Int, replacing replaced: Int?) async throws(ToolError) {
        let member = cluster.layout.members[index]
        try cluster.join(
            index, through: nodes.current.map { cluster.layout.members[$0].endpoint },
            replacing: replaced.map { context.id($0) })
        try await context.waitUntil("node \(member.id) is a voter") { members in
            guard members.member(member.id)?.role == "voter", !members.isJoint else { return false }
            return replaced.map { members.member(context.id($0)) == nil } ?? true
        }
        nodes.add(index)
    }

    private func remove(_ index: Int, through other: Int) async throws(ToolError) {
        try await context.call("remove node \(context.id(index))") { () throws(ClientError) in
            let response = try await context.client.removeMember(
                context.id(index), waitMilliseconds: ChangeDrillContext.stepMilliseconds, first: other)
            guard response.isFinished else { throw .invalidRequest("not finished: \(response.pending)") }
        }
        try await awaitExit(index)
    }

    /// Waits for a removed node to exit on its own. Until then it receives load like the other nodes.
    private func awaitExit(_ index: Int) async throws(ToolError) {
        try await cluster.awaitRemovedMember(index, within: Self.exitLimit)
        nodes.remove(index)
    }
}
