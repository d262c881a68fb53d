import Testing

@testable import MnemeStore
@testable import StateMachine

/// The levels at which rules for policies, approvals and quotas begin.
@Suite struct PolicyRuleLevelTests {
    private let memoryOfAda = storing("a", namespace: "team/x", metadata: #"{"agent_id":"ada"}"#)
    private let promotion = PromoteCommand(id: "a", at: time(1), toNamespace: "team", cloneID: "clone")

    @Test func `two agents can have more than 1,000 subscriptions`() throws {
        try expectRule(from: FeatureLevel.mergeAndAuthFixes) { test in
            for batch in 0..<21 {
                var extras = ExportExtras()
                extras.subscriptions = (0..<50).map {
                    SubscribeCommand(
                        id: "\(batch)-\($0)", url: "https://example.com", events: "*", secretHash: [],
                        namespaceFilter: nil, agentFilter: nil, caller: "agent\(batch % 2)", agentRowID: "", at: time(0)
                    )
                }
                let merge = MergeRowsCommand(rows: ImportCommand(at: time(0)), rule: .skip)
                try test.apply(.fullImport(FullImportCommand(merge, extras: extras)))
            }
            return try test.count("subscriptions") == 1_050
        }
    }

    @Test func `an approver decides on an edit of another agent's memory`() throws {
        try expectRule(from: FeatureLevel.history) { test in
            try test.apply(.store(memoryOfAda))
            try test.setPolicy(#"{"write":"approve","delete":"owner"}"#, in: "team/x")
            let outcome = try test.apply(.update(UpdateCommand(id: "a", content: "new", at: time(1))), by: "bob")
            return "\(outcome)".contains("approval")
        }
    }

    @Test func `a promotion can wait for the approvers of two namespaces`() throws {
        try expectRule(from: FeatureLevel.history) { test in
            try test.apply(.store(memoryOfAda))
            try test.setPolicy(#"{"write":"any","promote":"approve","approver":{"agent":"bob"}}"#, in: "team/x")
            try test.setPolicy(#"{"write":"approve","approver":{"agent":"eve"}}"#, in: "team")
            try test.request(.promote(promotion), by: "ada")
            return try test.count("pending") == 1
        }
    }

    @Test func `the approver is that of the policy which would queue the request now`() throws {
        try expectRule(from: FeatureLevel.history) { test in
            try test.apply(.store(memoryOfAda))
            try test.setPolicy(#"{"write":"approve","approver":{"agent":"eve"}}"#, in: "team")
            try test.request(.promote(promotion), by: "ada")
            try test.setPolicy(#"{"write":"any","approver":{"agent":"eve"}}"#, in: "team")
            try test.setPolicy(#"{"write":"any","promote":"approve","approver":{"agent":"bob"}}"#, in: "team/x")
            _ = try test.approve(by: "bob")
            return try test.count("pending WHERE status = 'approved'") == 1
        }
    }

    @Test func `an imported alias needs permission to write`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try test.apply(.store(memoryOfAda))
            try test.setPolicy(#"{"write":"owner"}"#, in: "team/x")
            let alias = ImportedAlias(entityID: "a", alias: "name", createdAt: time(0))
            try test.apply(.importRows(ImportCommand(aliases: [alias], at: time(1))), by: "bob")
            return try test.count("aliases") == 0
        }
    }

    @Test func `an import that shortens a TTL needs permission to delete`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try test.apply(.store(memoryOfAda))
            try test.setPolicy(#"{"write":"any","delete":"approve"}"#, in: "team/x")
            var memory = memoryOfAda.memory(version: 0)
            memory.expiresAt = time(60)
            let rows = ImportCommand(memories: [ImportedMemory(memory)], at: time(1))
            try test.apply(.mergeRows(MergeRowsCommand(rows: rows, rule: .replace)), by: "ada")
            return try test.memory("a")?.expiresAt == nil
        }
    }

    @Test func `a moved memory needs permission for what it supersedes`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try test.apply(.storeBatch([memoryOfAda, storing("b", namespace: "other")]))
            try test.supersede("a", by: "b")
            try test.setPolicy(#"{"write":"any","delete":"owner"}"#, in: "team/x")
            try test.request(.update(UpdateCommand(id: "b", namespace: "team/x", at: time(1))), by: "bob")
            return try test.memory("b")?.namespace == "other"
        }
    }
}
