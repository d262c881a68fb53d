import JSON

/// The vocabulary of the governance workload: what its calls look like in a history. The only place that knows it.
///
/// | function | asked | answered |
/// |---|---|---|
/// | `propose` | `{"title", …}` | `{"pending": id}` |
/// | `approve` | `{"pending": id, "agent": name}` | `{"status": "pending" \| "approved" \| "executed", "memory"?}` |
/// | `reject` | `{"pending": id, "agent": name}` | anything |
/// | `final` | anything | `{pending id: {"status", "approvals": [agent], "executed": count}}` |
///
/// `pending`: the vote counts, more are needed. `approved`: decided, not yet carried out. `executed`: decided and
/// carried out; a system that does both at once says this, and to one vote alone. At the end there is `rejected` as
/// well. `executed` counts the effects that can be seen, such as memories with the proposal's title. A refused vote
/// (already decided, not allowed to vote) is a `fail`; its `error` has the words `pending action not found` when there
/// is no such proposal, and `already decided` when it may be that. `final` is read from every node after the last
/// decision.
struct GovernanceCall {
    enum Status: String {
        case pending, approved, executed, rejected
        var isTerminal: Bool { self != .pending }
        /// Approved and executed are two steps of one decision.
        var isApproval: Bool { self == .approved || self == .executed }
    }
    /// How a proposal was found at the end.
    struct Entry {
        var status: Status
        /// Each agent once.
        var approvals: Set<String>
        var executed: Int
    }
    enum Content {
        /// The id; nil when the outcome is unknown.
        case propose(String?)
        /// The status; nil when the outcome is unknown.
        case approve(String, agent: String, Status?)
        case reject(String, agent: String)
        /// A vote that failed for want of an open proposal. `mayBeDecided`: it does not say that there is none at all.
        case refused(String, mayBeDecided: Bool)
        case final([String: Entry])
    }

    var call: Call
    var content: Content

    /// - Returns: nil for other functions, for what failed otherwise, and for final reads without an answer.
    /// - Throws: what is missing.
    init?(_ call: Call) throws(HistoryError) {
        if call.outcome == .fail {
            guard let refusal = GovernanceCall.refusal(call) else { return nil }
            self.call = call
            content = refusal
            return
        }
        let isAnswered = call.outcome == .ok
        switch call.function {
        case "propose":
            let id = call.output["pending"]?.stringValue
            if isAnswered, id == nil { throw HistoryError("a proposal was acknowledged without an id") }
            content = .propose(id)
        case "approve", "reject":
            guard let pending = call.input["pending"]?.stringValue, let agent = call.input["agent"]?.stringValue else {
                throw HistoryError("a vote does not say on what or whose it is")
            }
            if call.function == "reject" {
                content = .reject(pending, agent: agent)
                break
            }
            let status = call.output["status"]?.stringValue.flatMap(Status.init)
            if isAnswered, status == nil || status == .rejected {
                throw HistoryError("an approval was answered without a status that it can lead to")
            }
            content = .approve(pending, agent: agent, status)
        case "final":
            guard isAnswered else { return nil }
            content = .final(try GovernanceCall.entries(call.output))
        default: return nil
        }
        self.call = call
    }

    private static func refusal(_ call: Call) -> Content? {
        guard call.function == "approve" || call.function == "reject", let error = call.error,
            let pending = call.input["pending"]?.stringValue
        else { return nil }
        let mayBeDecided = error.contains("already decided")
        guard mayBeDecided || error.contains("pending action not found") else { return nil }
        return .refused(pending, mayBeDecided: mayBeDecided)
    }

    private static func entries(_ answer: JSONValue) throws(HistoryError) -> [String: Entry] {
        guard let members = answer.objectValue?.members else { throw HistoryError("a final read answered no object") }
        var entries: [String: Entry] = [:]
        for member in members {
            guard let status = member.value["status"]?.stringValue.flatMap(Status.init),
                let executed = member.value["executed"]?.integerValue,
                let approvals = member.value["approvals"]?.arrayValue
            else { throw HistoryError("proposal \(member.key) has no usable status, approvals or count at the end") }
            entries[member.key] = Entry(
                status: status, approvals: Set(approvals.compactMap(\.stringValue)), executed: executed)
        }
        return entries
    }
}
