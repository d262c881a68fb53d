import Client

/// Asks several nodes at once which cluster each belongs to.
public struct ClusterSurvey: Sendable {
    /// One node's view of the members, or the reason why there is none.
    public struct Response: Sendable {
        public var endpoint: Endpoint
        public var result: Result<ClusterMembers, ClientError>

        /// The node's view, unless the node is still waiting for its cluster to start.
        public var startedCluster: ClusterMembers? {
            if case .success(let cluster) = result, cluster.hasStarted { cluster } else { nil }
        }

        /// The HTTP status with which the node refused the request.
        public var refusalStatus: Int? {
            if case .failure(.refused(_, let status, _)) = result { status } else { nil }
        }
    }

    public static let timeoutMilliseconds: Int64 = 2_000

    public var endpoints: [Endpoint]
    public let apiKey: String?
    private let trust: ClientTrust?

    /// - Parameter trust: The certificates for a node that turns out to require TLS, although its URL has `http://`.
    public init(endpoints: [Endpoint], apiKey: String?, trust: ClientTrust?) {
        self.endpoints = endpoints
        self.apiKey = apiKey
        self.trust = trust
    }

    /// Returns one response for each endpoint, in no particular order.
    public func run(timeoutMilliseconds: Int64 = ClusterSurvey.timeoutMilliseconds) async -> [Response] {
        var options = ClientOptions(apiKey: apiKey)
        options.attemptTimeoutMilliseconds = timeoutMilliseconds
        options.callTimeoutMilliseconds = timeoutMilliseconds
        return await withTaskGroup(of: Response.self) { [options] group in
            for endpoint in endpoints { group.addTask { await ask(endpoint, options) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    private func ask(_ endpoint: Endpoint, _ options: ClientOptions) async -> Response {
        do throws(ClientError) {
            let members = try await MemoryClient(endpoints: [endpoint], options: options).members()
            return Response(endpoint: endpoint, result: .success(members))
        } catch {
            guard error.requiresTLS, endpoint.trust == nil, let trust else {
                return Response(endpoint: endpoint, result: .failure(error))
            }
            var secured = endpoint
            secured.trust = trust
            return await ask(secured, options)
        }
    }
}

extension ClusterMembers {
    /// Whether the cluster has ever had a leader. The first leader records the identity and the members' directories.
    public var hasStarted: Bool { identity != nil || members.contains { $0.incarnation != nil } }

    var nextFreeID: UInt64 { document["next_free_id"]?.integerValue.flatMap(UInt64.init(exactly:)) ?? 1 }

    /// Whether a node has ever had this id.
    func hasUsed(_ id: UInt64) -> Bool {
        guard member(id) == nil else { return true }
        guard id < nextFreeID else { return false }
        let skipped = document["skipped_ids"]?.arrayValue ?? []
        return !skipped.contains { range in
            guard let first = range["first"]?.integerValue, let last = range["last"]?.integerValue else { return false }
            return first <= id && id <= last
        }
    }

    /// Whether the node with this id was a member and no longer is.
    public func hasRemoved(_ id: UInt64) -> Bool { hasUsed(id) && member(id) == nil }
}
