import Client
import ClusterTools
import Logging
import Server

/// Determines who a starting node is: from its directory, else from the cluster that it joins, else from the flags.
struct NodeStartup {
    /// The node's configuration, and the check of its cluster that continues while it runs.
    typealias Outcome = (configuration: ServeConfiguration, check: JoinCheck?)

    /// How long a node with `--join` waits for a slow cluster.
    private static let patienceMilliseconds: Int64 = 30_000

    var flags: ServeFlags
    /// The role that the node asks for if it joins. Its id and address are filled in then.
    let role: NewMember
    let logger: Logger

    /// Starts a node that has neither `--join` nor `--discover`.
    func alone() throws -> Outcome { (try ServeConfiguration(readingDirectoryOf: flags), nil) }

    /// Starts a node with `--join`. It resumes if its directory holds a member, unless that is the one to replace.
    func joining(through survey: ClusterSurvey) async throws -> Outcome {
        if let found = try ServeConfiguration.readBootstrap(of: flags) {
            var check = JoinCheck(path: flags.dataDirectory, bootstrap: found, survey: survey, logger: logger)
            let other = await check.findOtherCluster()
            if let other, !check.directory.isUnusedInitialMember { check.exit(because: other) }
            if other == nil, found.nodeID != role.replaces {
                return (try ServeConfiguration(flags: flags, bootstrap: found), check)
            }
        }
        var request = JoinPlan.Request(member: role)
        request.member.id = flags.nodeID
        request.member.address = try flags.joinAddress()
        var responses = await survey.run()
        if responses.allSatisfy({ $0.startedCluster == nil && $0.refusalStatus == nil }) {
            responses = await survey.run(timeoutMilliseconds: Self.patienceMilliseconds)
        }
        return (try await join(request, responses, apiKey: survey.apiKey), nil)
    }

    /// Has the cluster add this node. Whatever the directory holds is set aside only after the cluster has agreed.
    func join(
        _ request: JoinPlan.Request, _ responses: [ClusterSurvey.Response], apiKey: String?
    ) async throws -> ServeConfiguration {
        let isOccupied = ExistingDirectory.holdsData(flags.dataDirectory)
        let attempt = JoinAttempt(request, apiKey: apiKey, hasCertificate: flags.certificates != nil) { cluster in
            var (ids, problems) = flags.checkForJoining(cluster)
            do { if isOccupied { _ = try SetAsideCheck.run(flags.dataDirectory) } } catch {
                problems.append("\(error)")
            }
            return (ids, problems)
        }
        let ticket = try await attempt.run(responses)
        if isOccupied { try setAside() }
        let bootstrap = try flags.joined(
            nodeID: ticket.nodeID, clusterName: ticket.clusterID, identity: ticket.identity,
            address: request.member.address, seeds: ticket.members.map { ($0.id, $0.address) })
        return try ServeConfiguration(flags: flags, bootstrap: bootstrap)
    }

    func setAside() throws {
        guard let path = try ExistingDirectory.setAside(flags.dataDirectory) else { return }
        logger.notice("this node starts with an empty directory; what was in \(flags.dataDirectory) is now in \(path)")
    }
}
