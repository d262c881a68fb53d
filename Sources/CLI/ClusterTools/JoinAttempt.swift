import Client
import JSON
import Posix

/// One attempt of a node without data to join a cluster. It checks all prerequisites before it changes anything, so that
/// a single refusal names everything that is missing.
public struct JoinAttempt {
    /// Checks the node's own settings against the cluster's name, which is nil if no node has revealed it.
    /// - Returns: The node ids in its certificate (nil without one), and the problems.
    public typealias LocalCheck = (String?) -> (certifiedIDs: [UInt64]?, problems: [String])

    private static let keyAdvice = "put a key with `admin` into MNEME_API_KEY, or the shared key into --api-key-file"

    private let request: JoinPlan.Request
    private let apiKey: String?
    private let hasCertificate: Bool
    private let localCheck: LocalCheck

    public init(_ request: JoinPlan.Request, apiKey: String?, hasCertificate: Bool, localCheck: @escaping LocalCheck) {
        self.request = request
        self.apiKey = apiKey
        self.hasCertificate = hasCertificate
        self.localCheck = localCheck
    }

    /// Joins through the nodes that responded to a survey.
    /// - Throws: `ToolError` with one line for each problem.
    public func run(_ responses: [ClusterSurvey.Response]) async throws(ToolError) -> ClusterJoin.JoinResult {
        var views: [(endpoint: Endpoint, cluster: ClusterMembers)] = []
        for response in responses {
            if case .success(let cluster) = response.result { views.append((response.endpoint, cluster)) }
        }
        if views.contains(where: \.cluster.hasStarted) { views.removeAll { !$0.cluster.hasStarted } }
        views.sort { Self.rank($0.cluster) > Self.rank($1.cluster) }
        var request = request
        var problems: [String]
        (request.certifiedIDs, problems) = localCheck(views.first?.cluster.clusterID)
        guard let (endpoint, cluster) = views.first else {
            throw Self.refusal(accessProblems(responses, certifiedIDs: request.certifiedIDs) + problems)
        }
        if let other = views.first(where: { $0.cluster.clusterID != cluster.clusterID }) {
            problems.append("\(endpoint) and \(other.endpoint) belong to different clusters; stop the former one")
        }
        if !hasCertificate, await requiresCertificate(endpoint) { problems.append(certificateNeed(cluster.nextFreeID)) }
        let plan = JoinPlan(request, in: cluster, running: Set(views.map(\.cluster.nodeID)))
        problems += plan.problems
        guard problems.isEmpty else { throw Self.refusal(problems) }
        return try await ClusterJoin(endpoints: views.map(\.endpoint), apiKey: apiKey)
            .join(plan.member, removing: plan.removals)
    }

    /// Orders views by how current they are. The leader of the highest term knows most.
    private static func rank(_ cluster: ClusterMembers) -> (UInt64, Int) {
        (cluster.term, cluster.leaderID == cluster.nodeID ? 1 : 0)
    }

    private static func refusal(_ problems: [String]) -> ToolError {
        let lines = problems.map { "\n  - \($0.escapedLine)" }.joined()
        return ToolError("cannot join the cluster, and nothing was changed:\(lines)")
    }

    private func certificateNeed(_ id: UInt64?) -> String {
        "--certs DIR is missing, with a certificate for a new node id; "
            + JoinPlan.certificateAdvice(id, request.member.address)
    }

    private func requiresCertificate(_ endpoint: Endpoint) async -> Bool {
        let client = MemoryClient(endpoints: [endpoint], options: ClientOptions(apiKey: apiKey))
        // If the node has gone in the meantime, the request to join reports that.
        guard let status = try? await client.status(of: 0) else { return false }
        return status.document["tls"]?["nodes"]?.stringValue == "required"
    }

    /// Explains why no node listed its members, and adds what the node is likely to need once one does.
    private func accessProblems(_ responses: [ClusterSurvey.Response], certifiedIDs: [UInt64]?) -> [String] {
        var problems: [String] = []
        var usesTLS = false
        for response in responses.sorted(by: { $0.endpoint.url < $1.endpoint.url }) {
            guard case .failure(let error) = response.result else { continue }
            usesTLS = usesTLS || error.requiresTLS || response.endpoint.trust != nil
            if error.requiresTLS {
                problems.append("\(response.endpoint) requires TLS: write https://\(response.endpoint.authority)")
            } else if case .allEndpointsFailed(let failures, _) = error {
                problems += failures.map(\.description)
            } else {
                problems.append("\(response.endpoint): \(error)")
            }
        }
        if usesTLS, !hasCertificate { problems.append(certificateNeed(nil)) }
        if let old = request.member.replaces, certifiedIDs == [old] {
            problems.append(
                "the certificate in --certs is for node \(old), but the replacement gets a new id; "
                    + JoinPlan.certificateAdvice(nil, request.member.address))
        }
        if responses.contains(where: { [401, 403].contains($0.refusalStatus) }) {
            problems.append("\(apiKey == nil ? "a key is missing" : "the key was refused"): \(Self.keyAdvice)")
        } else if usesTLS, apiKey == nil {
            problems.append("no key was given; if the cluster requires keys, \(Self.keyAdvice)")
        }
        return problems
    }
}
