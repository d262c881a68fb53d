import ArgumentParser
import Client
import ClusterTools

/// The options shared by the commands that change a cluster.
///
/// A change that does not finish within `--wait` gives exit code 1, although the cluster continues with it.
struct ChangeArguments: ParsableArguments {
    @Option(name: .long, help: "Seconds to wait for the change to finish; 0 returns once it has started.")
    var wait = 60
    @OptionGroup var client: ClientArguments

    func validate() throws {
        try require("--wait", wait, in: 0...600, "seconds")
    }

    var waitMilliseconds: Int64 { Int64(wait) * 1000 }

    /// Prints the result, and fails if the change did not finish in time.
    func report(_ response: MembershipAnswer, _ change: String) throws {
        if client.json { print(response.document.text) } else { print(MembershipText.outcome(response, change)) }
        if !response.isFinished, wait > 0 { throw ExitCode(ExitStatus.failure) }
    }
}

struct MembersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "List the members and their replication progress.",
        discussion: """
            mneme cluster members --endpoints 127.0.0.1:9077,127.0.0.1:9078,127.0.0.1:9079
            mneme cluster members --json

            Only the leader knows MATCH, LAG and CONTACT, so include it in the endpoints to see them.
            """)

    @OptionGroup var client: ClientArguments

    func run() async throws {
        let cluster = try await client.client().members(fromLeader: true)
        if client.json { print(cluster.document.text) } else { print(block: MembershipText.table(cluster)) }
    }
}

struct AddMemberCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add a node; it votes once it has caught up.",
        discussion: """
            mneme cluster add 10.0.0.4:9177
            mneme cluster add 10.0.0.4:9177 --learner --wait 0

            Then start the node with the same address:
              mneme serve --join http://10.0.0.1:9077 --advertise 10.0.0.4:9177
            The second step alone is enough, because --join adds a node that is not a member yet.
            """)

    @Argument(help: "HOST:PORT at which the other nodes reach the new node's Raft listener.")
    var address: String
    @Option(name: .customLong("id"), help: "Id of the new node. Ids are never reused. (default: the next free id)")
    var nodeID: UInt64?
    @Option(name: .long, help: "Leader priority, 0 to 255; the available voter with the highest leads. (default: 100)")
    var priority: UInt8?
    @Flag(name: .long, help: "Keep the node a learner until it is promoted.")
    var learner = false
    @Option(name: .long, help: "The new node's --region. Needed if a subtree is bound to regions.")
    var region: String?
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let response = try await change.client.client().addMember(
            NewMember(id: nodeID, address: address, priority: priority, isLearner: learner).located(in: region),
            waitMilliseconds: change.waitMilliseconds)
        try change.report(response, "node \(response.ids.first.map { "\($0)" } ?? "?") at \(address) is added")
    }
}

struct RemoveMemberCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Remove nodes, even the leader; each then stops.",
        discussion: """
            mneme cluster remove 3
            mneme cluster remove 4 5

            Several nodes are removed in one step, which needs a majority of the remaining nodes. Ids are never reused.
            """)

    @Argument(help: "Node ids.")
    var nodeIDs: [UInt64] = []
    @Option(
        name: .customLong("at"),
        help: ArgumentHelp("Remove the member at this Raft address, if any; repeatable.", valueName: "host:port"))
    var addresses: [String] = []
    @OptionGroup var change: ChangeArguments

    func validate() throws {
        guard !nodeIDs.isEmpty || !addresses.isEmpty else { throw ValidationError("give a node id, or --at HOST:PORT") }
    }

    func run() async throws {
        let client = try change.client.client()
        var nodeIDs = nodeIDs
        if !addresses.isEmpty {
            let cluster = try await client.members(fromLeader: true)
            guard cluster.hasStarted else { throw ServeFailure(message: "the cluster has not started yet; try again") }
            nodeIDs += cluster.members.filter { addresses.contains($0.address) && !nodeIDs.contains($0.id) }.map(\.id)
            guard !nodeIDs.isEmpty else {
                let text = "nothing was removed: no member is at \(addresses.joined(separator: ", "))"
                return print(
                    change.client.json ? #"{"state":"done","ids":[],"cluster":\#(cluster.document.text)}"# : text)
            }
        }
        let response =
            nodeIDs.count == 1
            ? try await client.removeMember(nodeIDs[0], waitMilliseconds: change.waitMilliseconds)
            : try await client.changeMembers(remove: nodeIDs, waitMilliseconds: change.waitMilliseconds)
        let names = nodeIDs.map { "\($0)" }.joined(separator: ", ")
        try change.report(response, "node \(names) removed")
    }
}

struct ReplaceMemberCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replace",
        abstract: "Replace a voter with a new node.",
        discussion: """
            mneme cluster replace 3 10.0.0.4:9177

            Then start the new node:
              mneme serve --join http://10.0.0.1:9077 --advertise 10.0.0.4:9177 --replaces 3
            The second step alone is enough. The old node is removed once the new one votes. It need not be running, \
            and the new node may reuse its address.
            """)

    @Argument(help: "Id of the voter to replace.")
    var nodeID: UInt64
    @Argument(help: "HOST:PORT of the new node's Raft listener.")
    var address: String
    @Option(name: .long, help: "Leader priority, 0 to 255. (default: 100)")
    var priority: UInt8?
    @Option(name: .long, help: "The new node's --region. Needed if a subtree is bound to regions.")
    var region: String?
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let response = try await change.client.client().addMember(
            NewMember(address: address, priority: priority, replaces: nodeID).located(in: region),
            waitMilliseconds: change.waitMilliseconds)
        let new = response.ids.first.map { "\($0)" } ?? "?"
        try change.report(response, "node \(new) at \(address) replaces node \(nodeID)")
    }
}

struct PromoteMemberCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote",
        abstract: "Make a learner a voter.",
        discussion: """
            mneme cluster promote 4

            This fails if the learner has not caught up with the leader.
            """)

    @Argument(help: "Id of the learner.")
    var nodeID: UInt64
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let response = try await change.client.client().promoteMember(
            nodeID, waitMilliseconds: change.waitMilliseconds)
        try change.report(response, "node \(nodeID) promoted")
    }
}

struct PriorityCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "priority",
        abstract: "Set a node's priority for becoming leader.",
        discussion: """
            mneme cluster priority 1 200

            The available voter with the highest priority leads. The default is 100.
            """)

    @Argument(help: "Node id.")
    var nodeID: UInt64
    @Argument(help: "Leader priority, 0 to 255.")
    var priority: UInt8
    @OptionGroup var change: ChangeArguments

    func run() async throws {
        let response = try await change.client.client().changeMembers(
            priorities: [nodeID: priority], waitMilliseconds: change.waitMilliseconds)
        try change.report(response, "node \(nodeID) has priority \(priority)")
    }
}

struct TransferCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer",
        abstract: "Move leadership to another voter.",
        discussion: """
            mneme cluster transfer
            mneme cluster transfer 2

            Without an id, the best-suited voter is chosen. Writes pause for about one round trip, and none is lost.
            """)

    @Argument(help: "Id of the new leader.")
    var nodeID: UInt64?
    @Option(name: .long, help: "Seconds to wait for the transfer, 1 to 600.")
    var wait = 10
    @OptionGroup var client: ClientArguments

    func validate() throws {
        try require("--wait", wait, in: 1...600, "seconds")
    }

    func run() async throws {
        let response = try await client.client().transferLeadership(to: nodeID, waitMilliseconds: Int64(wait) * 1000)
        if client.json {
            print(response.document.text)
        } else {
            print("done: node \(response.leaderID) leads in term \(response.term), after \(response.milliseconds) ms")
        }
    }
}
