import JSON

/// A parsed call of the governance workload. Only this type knows how those calls appear in a history.
///
/// | function | input | output |
/// |---|---|---|
/// | `propose` | `{"title", …}` | `{"pending": id}` |
/// | `approve` | `{"pending": id, "agent": name}` | `{"status": "pending" \| "approved" \| "executed", "memory"?}` |
/// | `reject` | `{"pending": id, "agent": name}` | anything |
/// | `final` | anything | `{pending id: {"status", "approvals": [agent], "executed": count}}` |
///
/// The status `pending` means that the vote counted and more are needed, `approved` that the proposal is decided but
/// not yet executed, and `executed` that it is both. A system that decides and executes in one step returns `executed`
/// to exactly one vote. `final` may also report `rejected`, and its `executed` field counts the visible effects, such
/// as memories with the proposal's title. `final` is read from every node after the last decision.
///
/// A refused vote (already decided, or not allowed to vote) is a `fail`. Its `error` contains `pending action not
/// found` if the proposal does not exist, and `already decided` if it may have been decided.
struct GovernanceCall {
    enum Status: String {
        case pending, approved, executed, rejected
        var isTerminal: Bool { self != .pending }
        /// Approved and executed are two steps of one decision.
        var isApproval: Bool { self == .approved || self == .executed }
    }
    /// The state of a proposal in a final read.
    struct Entry {
        var status: Status
        /// The distinct agents that approved.
        var approvals: Set<String>
        var executed: Int
    }
    enum Content {
        /// Carries the proposal's id, or nil if the outcome is unknown.
        case propose(String?)
        /// Carries the proposal's id, the agent, and the resulting status (nil if the outcome is unknown).
        case approve(String, agent: String, Status?)
        case reject(String, agent: String)
        /// A vote that failed because it found no open proposal. `mayBeDecided` is true if the error leaves open that
        /// the proposal exists and is decided.
        case refused(String, mayBeDecided: Bool)
        case final([String: Entry])
    }

    var call: Call
    var content: Content

    /// - Returns: nil for other functions, for failures other than a refused vote, and for final reads without a
    ///   response.
    /// - Throws: an error that names the missing field.
    init?(_ call: Call) throws(HistoryError) {
        if call.outcome == .fail {
            guard let refusal = GovernanceCall.refusal(call) else { return nil }
            self.call = call
            content = refusal
            return
        }
        let isOK = call.outcome == .ok
        switch call.function {
        case "propose":
            let id = call.output["pending"]?.stringValue
            if isOK, id == nil { throw HistoryError("a proposal was acknowledged without an id") }
            content = .propose(id)
        case "approve", "reject":
            guard let pending = call.input["pending"]?.stringValue, let agent = call.input["agent"]?.stringValue else {
                throw HistoryError("a vote lacks its proposal id or its agent")
            }
            if call.function == "reject" {
                content = .reject(pending, agent: agent)
                break
            }
            let status = call.output["status"]?.stringValue.flatMap(Status.init)
            if isOK, status == nil || status == .rejected {
                throw HistoryError("an approval returned a missing or impossible status")
            }
            content = .approve(pending, agent: agent, status)
        case "final":
            guard isOK else { return nil }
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

    private static func entries(_ output: JSONValue) throws(HistoryError) -> [String: Entry] {
        guard let members = output.objectValue?.members else {
            throw HistoryError("a final read did not return an object")
        }
        var entries: [String: Entry] = [:]
        for member in members {
            guard let status = member.value["status"]?.stringValue.flatMap(Status.init),
                let executed = member.value["executed"]?.integerValue,
                let approvals = member.value["approvals"]?.arrayValue
            else {
                throw HistoryError("proposal \(member.key) has no valid status, approvals or count in a final read")
            }
            entries[member.key] = Entry(
                status: status, approvals: Set(approvals.compactMap(\.stringValue)), executed: executed)
        }
        return entries
    }
}
