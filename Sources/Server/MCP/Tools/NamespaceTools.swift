import JSON
import Operations

/// The MCP tools for namespaces, their standards (the memories that hold their rules and policies), and actions that
/// await approval.
enum NamespaceTools {
    static let taxonomy = Tool(
        "get_taxonomy", .reads, "Show the namespace tree with counts, to learn where memories are stored.",
        [
            .text("namespace_prefix"), .integer("depth").or(8).within(0, 8),
            .limit(1_000, max: 10_000).with("minimum", 1),
        ]
    ) { call in
        let tree = try await call.operations.taxonomy(
            prefix: call.text("namespace_prefix"), depth: call.integer("depth"), limit: call.integer("limit"),
            call.caller
        ).value
        return ["total_count": .count(tree.totalCount), "tree": tree.root.json, "truncated": .bool(tree.isTruncated)]
    }

    private static var policy: Property {
        let level = Property.choice("", ["any", "registered", "owner", "approve"]).schema
        let approver: JSONValue = ["description": #""human", {"agent": ID} or {"consensus": VOTES}."#]
        return Property.object("governance", "Who may write, promote and delete; write is required.")
            .with("properties", ["approver": approver, "delete": level, "promote": level, "write": level])
    }

    static let setStandard = Tool(
        "namespace_set_standard", .replaces,
        "Make a memory the standard (rules) of a namespace; * means all. Recalls in that namespace include it.",
        [.namespace.required, .id, .text("parent", "A namespace whose rules are inherited."), policy, .claimant]
    ) { call in
        let namespace = try call.requiredName("namespace")
        let parent = call.name("parent")
        let governance = call.arguments["governance"]
        let id = try await call.operations.setStandard(
            of: namespace, memoryID: call.requiredName("id"), parent: parent, governance: governance, call.claimant
        ).value
        let result: JSONValue = ["namespace": .string(namespace), "set": true, "standard_id": .string(id)]
        return result.adding("parent", parent.map { .string($0) }).adding("governance", governance)
    }

    static let standard = Tool(
        "namespace_get_standard", .reads, "Read the rules and the policy of a namespace.",
        [.namespace.required, .flag("inherit", "Include ancestor namespaces.")]
    ) { call in
        let namespace = try call.requiredName("namespace")
        guard call.flag("inherit") else {
            let found = try await call.operations.standard(of: namespace, call.caller).value
            let own = found.own?.json ?? ["namespace": .string(namespace), "standard_id": .null]
            return own.adding(subtreePolicies: found.subtrees)
        }
        let (chain, standards, subtrees) = try await call.operations.inheritedStandards(of: namespace, call.caller)
            .value
        return JSONValue.counted("standards", standards.map(\.json)).adding("chain", .strings(chain))
            .adding("namespace", .string(namespace)).adding(subtreePolicies: subtrees)
    }

    static let clearStandard = Tool(
        "namespace_clear_standard", .replaces, "Clear a namespace's rules and policy. The memory is kept.",
        [.namespace.required, .claimant]
    ) { call in
        let namespace = try call.requiredName("namespace")
        let wasSet = try await call.operations.clearStandard(of: namespace, call.claimant).value
        return ["cleared": .bool(wasSet), "namespace": .string(namespace)]
    }

    static let pending = Tool(
        "pending_list", .reads, "List the actions that a policy queued for approval, newest first.",
        [.choice("status", ["pending", "approved", "rejected"], "Defaults to all."), .limit(100, max: 1_000)]
    ) { call in
        let page = try await call.operations.pending(
            status: call.name("status"), limit: call.integer("limit"), before: nil, call.caller)
        return try await call.list("pending", page.value) { $0.pendingAction($1, withReplaced: true) }
    }

    static let approve = Tool(
        "pending_approve", .replaces, "Approve a queued action. It is executed once it has enough votes.",
        [.id, .claimant]
    ) { call in
        let id = try call.requiredName("id")
        let caller = call.claimant
        let approval: Approval
        do throws(OperationError) { approval = try await call.operations.approve(id: id, caller).value } catch {
            switch error.cause {
            case .refused(.wrongApprover, let approver):
                let claimed = caller.claim ?? caller.name ?? ""
                throw CallFailure("approve rejected: designated approver is '\(approver)'; got '\(claimed)'")
            case .refused(.voterUnknown, let voter):
                throw CallFailure("approve rejected: consensus voter '\(voter)' is not a registered agent")
            default: throw CallFailure(error)
            }
        }
        switch approval {
        case .executed(let memoryID, let decider):
            return [
                "approved": true, "decided_by": .string(decider), "executed": true, "id": .string(id),
                "memory_id": .nullable(memoryID),
            ]
        case .voted(let votes, let quorum):
            return [
                "approved": false, "id": .string(id), "quorum": .count(quorum),
                "reason": "consensus threshold not yet reached", "status": "pending", "votes": .count(votes),
            ]
        }
    }

    static let reject = Tool("pending_reject", .replaces, "Reject a queued action.", [.id, .claimant]) { call in
        let id = try call.requiredName("id")
        do throws(OperationError) {
            let decider = try await call.operations.reject(id: id, call.claimant).value
            return ["decided_by": .string(decider), "id": .string(id), "rejected": true]
        } catch {
            guard case .refused(.pendingMissing, _) = error.cause else { throw CallFailure(error) }
            throw CallFailure("pending action not found or already decided: \(id)")
        }
    }
}
