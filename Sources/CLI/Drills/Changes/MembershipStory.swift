import Client
import ClusterTools
import Posix

/// The steps of the membership drill.
///
/// A step is done when the cluster shows the final configuration and any removed node has exited by itself.
struct MembershipStory: Sendable {
    /// How long a removed node may take to finish its requests and exit.
    private static let exitLimit = Duration.seconds(20)

    let stage: ChangeStage
    private var cluster: LocalCluster { stage.cluster }
    private var nodes: NodeRota { stage.nodes }

    /// - Parameter ended: Called with each step's measurements as the step ends.
    func play(_ ended: (ChangeDrillReport.Step) -> Void) async throws(ToolError) {
        let initialCount = cluster.layout.founderCount
        ended(try await stage.step("\(initialCount) initial members, no change") { () throws(ToolError) in })
        for index in initialCount..<initialCount + 2 {
            let id = cluster.layout.members[index].id
            ended(
                try await stage.step("node \(id) joins") { () throws(ToolError) in
                    try await self.join(index, replacing: nil)
                })
        }
        let follower = try await stage.place(leading: false)
        ended(
            try await stage.step("node \(stage.id(follower)) is removed, a follower") { () throws(ToolError) in
                try await self.remove(follower, through: stage.other(than: follower))
            })
        let leader = try await stage.place(leading: true)
        ended(
            try await stage.step("node \(stage.id(leader)) is removed, the leader") { () throws(ToolError) in
                // Send the request to the leader itself, to check that it responds before it exits.
                try await self.remove(leader, through: leader)
            })
        let replaced = try await stage.place(leading: false)
        let new = initialCount + 2
        ended(
            try await stage.step("node \(stage.id(new)) replaces node \(stage.id(replaced))") {
                () throws(ToolError) in
                try await self.join(new, replacing: replaced)
                try await self.retire(replaced)
            })
        ended(
            try await stage.step("leadership is handed over") { () throws(ToolError) in
                try await stage.call("hand over leadership") { () throws(ClientError) in
                    _ = try await stage.client.transferLeadership(
                        to: nil, waitMilliseconds: ChangeStage.stepMilliseconds)
                }
            })
    }

    // MARK: steps

    private func join(_ index: Int, replacing replaced: Int?) async throws(ToolError) {
        let member = cluster.layout.members[index]
        try cluster.join(
            index, through: nodes.current.map { cluster.layout.members[$0].endpoint },
            replacing: replaced.map { stage.id($0) })
        try await stage.until("node \(member.id) is a voter") { members in
            guard members.member(member.id)?.role == "voter", !members.isJoint else { return false }
            return replaced.map { members.member(stage.id($0)) == nil } ?? true
        }
        nodes.add(index)
    }

    private func remove(_ index: Int, through other: Int) async throws(ToolError) {
        try await stage.call("remove node \(stage.id(index))") { () throws(ClientError) in
            let response = try await stage.client.removeMember(
                stage.id(index), waitMilliseconds: ChangeStage.stepMilliseconds, first: other)
            guard response.isFinished else { throw .invalidRequest("not finished: \(response.pending)") }
        }
        try await retire(index)
    }

    /// Waits for a removed node to exit on its own. Until then it receives load like the other nodes.
    private func retire(_ index: Int) async throws(ToolError) {
        try await cluster.retire(index, within: Self.exitLimit)
        nodes.remove(index)
    }
}
