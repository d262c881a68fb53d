import Client

/// The membership change that admits a node without data, or all the reasons why there can be none. It does no I/O.
///
/// The node always gets an id under which no node has run, because it does not remember any votes or acknowledgements.
/// The cluster validates the change again when it is proposed.
public struct JoinPlan: Hashable, Sendable {
    /// What the node asks for.
    public struct Request: Hashable, Sendable {
        /// The new member as the flags describe it.
        public var member: NewMember
        /// The id to take if it is free and the node has no certificate.
        public var preferredID: UInt64?
        /// The ids in the node's certificate, in ascending order, or nil if it has none.
        public var certifiedIDs: [UInt64]?
        /// Whether the members at the node's own address may be replaced without being named.
        public var replacesLostMembers = false

        public init(member: NewMember) { self.member = member }
    }

    public private(set) var member: NewMember
    /// The learners at the node's address that leave in the same change.
    public private(set) var removals: [UInt64] = []
    /// What the operator must change first.
    public private(set) var problems: [String] = []

    /// - Parameter running: The ids of the nodes that have just responded.
    public init(_ request: Request, in cluster: ClusterMembers, running: Set<UInt64>) {
        member = request.member
        var occupants = cluster.members.filter { $0.address == request.member.address }
        let allowedIDs = member.id.map { [$0] } ?? request.certifiedIDs
        // `mneme cluster add`, or an earlier attempt, has registered this node, but no node has connected under its id.
        if let index = occupants.firstIndex(where: {
            $0.incarnation == nil && ["learner", "joining"].contains($0.role) && allowedIDs?.contains($0.id) != false
        }) {
            let registered = occupants.remove(at: index)
            member.id = registered.id
            member.replaces = member.replaces ?? registered.replaces
        } else {
            chooseID(request, in: cluster)
        }
        if let old = member.replaces, cluster.member(old) == nil {
            problems.append("--replaces \(old): node \(old) is not a member of the cluster; leave the flag out")
        }
        for occupant in occupants where occupant.id != member.replaces {
            displace(occupant, isAllowed: request.replacesLostMembers, isRunning: running.contains(occupant.id))
        }
    }

    private mutating func chooseID(_ request: Request, in cluster: ClusterMembers) {
        let next = cluster.nextFreeID
        if let id = member.id {
            if cluster.hasUsed(id) {
                problems.append(
                    "--node-id \(id) was used before, and ids are never reused; leave the flag out, or give \(next)")
            }
            if request.certifiedIDs?.contains(id) == true, !cluster.hasUsed(id) { return }
        } else if let certified = request.certifiedIDs {
            member.id = certified.first { !cluster.hasUsed($0) }
            if member.id != nil { return }
        } else {
            member.id = request.preferredID.flatMap { cluster.hasUsed($0) ? nil : $0 }
        }
        guard let certified = request.certifiedIDs else { return }
        let wanted = member.id.flatMap { cluster.hasUsed($0) ? nil : $0 } ?? next
        guard !certified.contains(wanted) else { return }
        let reason = certified.allSatisfy(cluster.hasUsed) ? "names no unused node id" : "is not for node \(wanted)"
        problems.append("the certificate in --certs \(reason); \(Self.certificateAdvice(wanted, member.address))")
    }

    private mutating func displace(_ old: ClusterMember, isAllowed: Bool, isRunning: Bool) {
        let taken = "node \(old.id) already uses \(old.address)"
        if isRunning {
            problems.append("\(taken) and is running; give this node another address")
        } else if !isAllowed {
            problems.append(
                """
                \(taken). If its data is lost for good, run `mneme cluster remove \(old.id)`, or start with --replaces \
                \(old.id) beside --join, or with --if-lost replace beside --discover
                """
            )
        } else if old.role == "voter" {
            member.replaces = old.id
        } else {
            removals.append(old.id)
        }
    }

    /// Says how to get a certificate for the node at the Raft address `address`.
    /// - Parameter id: The id to suggest, or nil if the cluster could not be asked for one.
    static func certificateAdvice(_ id: UInt64?, _ address: String) -> String {
        let host = address[..<(address.lastIndex(of: ":") ?? address.endIndex)].filter { $0 != "[" && $0 != "]" }
        let command = "create one with `mneme certs create --nodes \(id.map { "\($0)" } ?? "ID")=\(host.shellWord)`"
        return id == nil ? command + ", where ID is next_free_id in `mneme cluster members --json`" : command
    }
}
