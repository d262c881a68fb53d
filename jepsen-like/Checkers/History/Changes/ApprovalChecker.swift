import JSON

/// Checks that every proposal is linearizable together with its effect: it is decided once, and stores exactly the
/// requested memory if it is approved.
///
/// | function | input | output |
/// |---|---|---|
/// | `propose` | The fields of the memory, and the `quorum` (2 by default) | The id as `pending` |
/// | `approve` | `pending` and `agent` | `status`, which is `pending` or `executed`, and the id of the `memory` |
/// | `reject` | `pending` and `agent` | |
/// | `final` | | By id: `status`, `approvals`, `decided_by`, the `request`, or how often it was `executed` |
/// | `get-approved` | `pending` | The memory that it stored, or null |
/// | `list-approved` | | All memories of the governed namespaces |
/// | `history` | `pending` | The number of versions of that memory |
///
/// A vote on a missing or decided proposal fails with the node's error text.
public enum ApprovalChecker {
    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()) -> CheckResult {
        var result = CheckResult(ChangeKind.approvals.rawValue)
        histories(calls, &result).check(.approvals, calls, limits: limits, &result)
        let executedCount = calls.count { $0.function == "approve" && $0.output["status"] == "executed" }
        result.requireAny(executedCount, "approval that executed a proposal")
        result.requireAny(calls.count { $0.function == "final" && $0.outcome == .ok }, "final read of the proposals")
        result.addStatistic("executed", executedCount)
        return result
    }

    static func histories(_ calls: [Call], _ result: inout CheckResult) -> ObjectHistories<ApprovalModel> {
        var origins = Origins("proposal", calls.filter { $0.function == "propose" }, idField: "pending", &result)
        let finals = calls.filter { $0.function == "final" && $0.outcome == .ok }
        for list in finals {
            for row in list.output.objectValue?.members ?? [] {
                guard let content = row.value["request"]?["content"] else { continue }
                origins.identify(row.key, content: content, in: list, &result)
            }
        }
        var histories = ObjectHistories(ApprovalModel())
        let names = origins.calls.mapValues(origins.name)
        for (id, call) in origins.calls {
            let name = origins.name(of: call)
            let quorum = call.input["quorum"]?.integerValue ?? 2
            histories.add(.propose(call.input.fields(except: "quorum"), quorum: quorum), by: call, to: name)
            for list in finals { histories.add(.read(list.output[id]), by: list, to: name) }
        }
        for call in calls {
            guard let operation = operation(call), let name = names[call.input["pending"]?.stringValue ?? ""] else {
                continue
            }
            histories.add(operation, by: call, to: name)
        }
        addEffects(calls, origins, &histories, &result)
        return histories
    }

    private static func operation(_ call: Call) -> ApprovalModel.Operation? {
        let agent = call.input["agent"]?.stringValue ?? ""
        return switch (call.function, call.outcome) {
        case ("approve", .fail), ("reject", .fail): refusal(call.error ?? "")
        case ("approve", _): .approve(agent, shown: call.outcome == .ok ? call.output : nil)
        case ("reject", _): .reject(agent)
        case ("get-approved", .ok): .readEffects(call.output.isNull ? [] : [call.output])
        case ("history", .ok): .countVersions(call.output.integerValue ?? 0)
        default: nil
        }
    }

    private static func refusal(_ error: String) -> ApprovalModel.Operation? {
        if error.contains("not found or already decided") { return .refused(as: [.missing, .executed, .rejected]) }
        if error.contains("pending action not found") { return .refused(as: [.missing]) }
        guard error.contains("already decided") else { return nil }
        return .refused(as: [error.contains("status=rejected") ? .rejected : .executed])
    }

    /// Assigns each listed memory to a proposal: by the id that its approval returned, or else by its content.
    private static func addEffects(
        _ calls: [Call], _ origins: Origins, _ histories: inout ObjectHistories<ApprovalModel>,
        _ result: inout CheckResult
    ) {
        var proposals: [JSONValue?: String] = [:]
        for (id, call) in origins.calls { proposals[call.input["content"]] = id }
        for call in calls where call.function == "approve" {
            if let memory = call.output["memory"] { proposals[memory] = call.input["pending"]?.stringValue }
        }
        var reported: Set<JSONValue?> = []
        for list in calls where list.function == "list-approved" && list.outcome == .ok {
            let effects = Dictionary(grouping: list.output.arrayValue ?? []) {
                proposals[$0["id"]] ?? proposals[$0["content"]]
            }
            for (id, call) in origins.calls {
                histories.add(.readEffects(effects[id] ?? []), by: list, to: origins.name(of: call))
            }
            for memory in effects[nil] ?? [] where reported.insert(memory["id"]).inserted {
                let content = memory["content"] ?? .null
                result.addViolation("a memory with the content \(content.words) was stored unapproved", by: [list])
            }
        }
    }
}

/// The specification of one proposal. A single vote both approves and executes it.
struct ApprovalModel: ObjectModel {
    enum Status: String {
        case missing, pending, executed, rejected
    }
    struct State: Hashable {
        var status = Status.missing
        var quorum = 0
        var request = JSONObject()
        var voters: Set<String> = []
        var decider = ""
        /// The known fields of the memory that it stores.
        var memory = JSONObject()
    }
    enum Operation: Hashable {
        case propose(JSONObject, quorum: Int)
        /// `shown` is nil without a response.
        case approve(String, shown: JSONValue?)
        case reject(String)
        /// A vote was refused because the proposal has one of these statuses.
        case refused(as: [Status])
        /// Nil means that the proposal was not listed.
        case read(JSONValue?)
        case readEffects([JSONValue])
        case countVersions(Int)
    }

    var initialState: State { State() }

    func apply(_ operation: Operation, to state: inout State) -> String? {
        switch operation {
        case .propose(let request, let quorum):
            state = State(status: .pending, quorum: quorum, request: request, memory: request)
            return nil
        case .approve(let agent, let shown):
            return approve(by: agent, shown, &state)
        case .reject(let agent):
            guard state.status == .pending else { return "was rejected, although it is \(state.status)" }
            state.status = .rejected
            state.decider = agent
            return nil
        case .refused(let statuses):
            let reason = statuses.map(\.rawValue).joined(separator: " or ")
            return statuses.contains(state.status) ? nil : "refused a vote as \(reason), although it is \(state.status)"
        case .read(let row):
            return contradiction(row ?? ["status": "missing"], state)
        case .readEffects(let memories):
            if let problem = contradiction(effectCount: memories.count, state) { return problem }
            return memories.first.flatMap { state.memory.compare(with: $0.fields()) }.map {
                "stored a memory that \($0)"
            }
        case .countVersions(let count):
            return count == 1 ? nil : "was executed \(count) times, according to the history of its memory"
        }
    }

    private func approve(by agent: String, _ shown: JSONValue?, _ state: inout State) -> String? {
        guard state.status == .pending else { return "took an approval, although it is \(state.status)" }
        guard state.request["author"] != .string(agent) else { return "was approved by its own requester" }
        state.voters.insert(agent)
        if state.voters.count >= state.quorum {
            state.status = .executed
            state.decider = agent
            state.memory["id"] = shown?["memory"]
        }
        guard let status = shown?["status"], status != .string(state.status.rawValue) else { return nil }
        return "is \(status.stringValue ?? "") after \(state.voters.count) of \(state.quorum) approvals"
    }

    private func contradiction(effectCount count: Int, _ state: State) -> String? {
        guard count != (state.status == .executed ? 1 : 0) else { return nil }
        if count == 0 { return "is executed, but its memory is missing" }
        return "is \(state.status), but has stored \(count == 1 ? "its memory" : "\(count) memories")"
    }

    private func contradiction(_ row: JSONValue, _ state: State) -> String? {
        guard row["status"] == .string(state.status.rawValue) else {
            return "is \(row["status"]?.stringValue ?? "") instead of \(state.status)"
        }
        if let count = row["executed"]?.integerValue, let problem = contradiction(effectCount: count, state) {
            return problem
        }
        // Only a consensus records its votes.
        let voters = state.quorum > 1 ? state.voters.sorted() : []
        var known = state.request
        known["approvals"] = .array(voters.map(JSONValue.string))
        known["decided_by"] = state.decider.isEmpty ? .null : .string(state.decider)
        var shown = row["request"]?.fields() ?? JSONObject()
        shown["approvals"] = row["approvals"]?.arrayValue.map { .array($0.sorted { $0.text < $1.text }) }
        shown["decided_by"] = row["decided_by"]
        return known.compare(with: shown)
    }
}
