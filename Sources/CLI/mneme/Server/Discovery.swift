import ArgumentParser
import Client
import ClusterTools
import Foundation
import Logging
import Retry
import Server

/// The flags with which one command line serves a node for its whole life.
struct DiscoveryFlags: ParsableArguments {
    enum LossPolicy: String, CaseIterable, ExpressibleByArgument { case wait, replace }

    @Option(
        help: ArgumentHelp(
            "With --peer: ask these nodes whether the cluster exists, then bootstrap, join or resume.",
            valueName: "http://a,b"))
    var discover: String?
    @Option(
        help: "With --discover: what an empty node does if a member is registered at its address. (default: wait)")
    var ifLost: LossPolicy?
    @Option(
        help: ArgumentHelp(
            "With --discover: bootstrap from this backup. Ignored once the cluster exists.", valueName: "file"))
    var restoreFrom: String?

    func validate() throws {
        guard discover == nil, ifLost != nil || restoreFrom != nil else { return }
        throw ValidationError("\(ifLost == nil ? "--restore-from" : "--if-lost") requires --discover")
    }
}

/// Decides whether a node with `--discover` resumes, joins or bootstraps.
///
/// Safety does not depend on this decision. A node that bootstraps by mistake cannot win or decide an election, and a
/// node that joins gets a new id through the log (docs/internals/raft.md).
struct Discovery {
    /// EX_TEMPFAIL: the next start will decide differently, so a supervisor should restart the node.
    static let restartExitCode: Int32 = 75
    private static let pause = Duration.seconds(1)

    /// The node as an initial member, with `--node-id` and `--peer`.
    private let initial: NodeStartup
    /// The node as a member under any id, at the address of its entry in `--peer`.
    private let member: NodeStartup
    private let options: DiscoveryFlags
    private let survey: ClusterSurvey
    private var path: String { initial.flags.dataDirectory }
    private var logger: Logger { initial.logger }

    init(_ startup: NodeStartup, options: DiscoveryFlags, survey: ClusterSurvey) throws {
        var initial = startup
        try initial.flags.inferNodeIDFromCertificate()
        var member = startup
        member.flags = try initial.flags.asDiscoveredMember()
        self.initial = initial
        self.member = member
        self.options = options
        self.survey = survey
    }

    /// Returns once the node can start. Until then it logs what it is waiting for.
    func run() async throws -> NodeStartup.Outcome {
        let restartsRestore = options.restoreFrom != nil && ExistingDirectory.hasUnfinishedRestore(path)
        let found = restartsRestore ? nil : try ServeConfiguration.readBootstrap(of: initial.flags)
        var mayBootstrap = true
        if let found, !ExistingDirectory(path: path, bootstrap: found).isUnusedInitialMember {
            if options.restoreFrom != nil { logger.notice("ignoring --restore-from: \(path) already holds a node") }
            var check = JoinCheck(path: path, bootstrap: found, survey: survey, flag: "--discover", logger: logger)
            if let other = await check.findOtherCluster() { check.exit(because: other) }
            guard check.wasRemoved else {
                return (try ServeConfiguration(flags: member.flags, bootstrap: found), check)
            }
            mayBootstrap = false
        }
        var request = JoinPlan.Request(member: member.role)
        request.member.address = try member.flags.joinAddress()
        request.preferredID = initial.flags.nodeID ?? 1
        request.replacesLostMembers = options.ifLost == .replace
        var reported = ""
        while true {
            let responses = await survey.run()
            // A node that refuses the key may be a member of a running cluster.
            let signs = responses.filter { $0.startedCluster != nil || $0.refusalStatus != nil }
            if signs.isEmpty, mayBootstrap {
                for case .failure(.allEndpointsFailed(let failures, _)) in responses.map(\.result) {
                    for failure in failures { logger.info("--discover \(failure)") }
                }
                return (try bootstrap(over: found), nil)
            }
            if mayBootstrap, options.restoreFrom != nil { logger.notice("ignoring --restore-from: the cluster exists") }
            mayBootstrap = false
            do {
                guard !signs.isEmpty else { throw ServeFailure(message: "no member of the cluster responds") }
                return (try await member.join(request, signs, apiKey: survey.apiKey), nil)
            } catch {
                let reason = "\(error)".replacing("\n  - ", with: " * ")
                if reason != reported { logger.warning("waiting to join: \(reason)") }
                reported = reason
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    /// - Parameter found: The record of an earlier start that never voted.
    private func bootstrap(over found: BootstrapRecord?) throws -> ServeConfiguration {
        let fresh = try ServeConfiguration(flags: initial.flags, bootstrap: nil)
        if found != nil, found != fresh.bootstrap || options.restoreFrom != nil { try initial.setAside() }
        logger.notice("no cluster responds at --discover: a new one starts once all of --peer are running without data")
        guard let backup = options.restoreFrom else { return fresh }
        let restored = try BackupRestore(source: backup, initial.flags).run { _ in }.node
        logger.notice("restored \(restored.memories) memories from \(backup) as cluster \(restored.clusterName)")
        if !restored.peers.isEmpty {
            logger.warning("with --quorum-peers, federation peers repeat here what was deleted since the backup")
        }
        return try ServeConfiguration(
            flags: member.flags, bootstrap: ServeConfiguration.readBootstrap(of: initial.flags))
    }

    /// Whether the node has started as an initial member, but has not taken part in an election yet.
    func isBootstrapping(_ bootstrap: BootstrapRecord) -> Bool {
        let directory = ExistingDirectory(path: path, bootstrap: bootstrap)
        return !bootstrap.isJoining && (directory.isUnusedInitialMember || directory.incarnations.isEmpty)
    }

    /// Ends the process if the cluster turns out to exist without this node, because its members were down at first.
    func exitIfClusterAppears(_ bootstrap: BootstrapRecord) async {
        while isBootstrapping(bootstrap) {
            guard await Task.pause(for: Self.pause) else { return }
            // The first election needs this node's vote, so a cluster that has started without it is an older one.
            let exists = await survey.run().contains { $0.startedCluster != nil }
            if exists, isBootstrapping(bootstrap) { Self.exitToJoin() }
        }
    }

    static func exitToJoin() -> Never {
        ProcessLifecycle.end(
            restartExitCode, saying: "the cluster already exists; start this node again with the same flags to join it")
    }

    /// Keeps a removed node's process alive, because a supervisor would restart it and it would join again.
    func idleUntilStopped() async throws {
        logger.notice("this node was removed and waits to be stopped; its next start joins the cluster as a new node")
        TerminationSignal.exitOnSignal()
        while true { try await Task.sleep(for: .seconds(3_600)) }
    }
}
