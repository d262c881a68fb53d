// Who must approve a pending action. Several policies may queue one action, and none can replace another's approver.

/// The combined demands of several policies' approvers. With neither agents nor a quorum, any one approval is enough.
struct Approvers {
    /// The agents that must each approve.
    private(set) var agents: [String] = []
    /// The number of registered agents that must approve.
    private(set) var quorum: Int?

    init(_ approvers: [GovernancePolicy.Approver]) {
        for approver in approvers {
            switch approver {
            case .human: break
            case .agent(let name): if !includes(name) { agents.append(name) }
            case .consensus(let count): quorum = max(quorum ?? 0, count)
            }
        }
    }

    func includes(_ agent: String) -> Bool { agents.contains { $0.hasSameBytes(as: agent) } }

    /// Whether a named agent has to approve together with others.
    var areJoint: Bool { agents.count > (quorum == nil ? 1 : 0) }

    /// Returns how many more approvals are needed after those of these agents.
    func missing(after voters: [String]) -> Int {
        let absent = agents.count { agent in !voters.contains { $0.hasSameBytes(as: agent) } }
        // Names that differ only in case count once towards a quorum.
        return max(absent, (quorum ?? 0) - Set(voters.map { $0.utf8.map(ASCIIFold.lowercased) }).count)
    }
}

extension ApplyContext {
    /// Returns the approvers of the policies that would queue the action now. If none would, those of all policies over
    /// its namespace decide.
    func approvers(of row: PendingRow, in namespace: String) throws(StoreError) -> Approvers {
        if meta.has(.history), case .queue(let approvers) = try reevaluate(row) { return Approvers(approvers) }
        return Approvers(try policies(over: namespace).map(\.rules.approver))
    }

    /// Evaluates a pending action for its requester under the current policies. The approver's key and viewing
    /// namespace have no part in that.
    /// - Returns: nil if the action's memory is gone.
    func reevaluate(_ row: PendingRow) throws(StoreError) -> PolicyDecision? {
        let (request, requestOptions) = try row.request()
        var requester = entry
        requester.caller = request.caller
        requester.options = requestOptions
        requester.options.viewingNamespace = nil
        requester.auth = AuthContext(registration: .ofRequester(request.caller, entry.auth.credential))
        return try with(\.self, requester) { () throws(StoreError) in try evaluate(request.action)?.decision }
    }
}
