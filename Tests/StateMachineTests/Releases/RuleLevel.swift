// Helpers for tests of rules that a feature level has changed. Their logs also become fixtures of `ReleasedRulesTests`.

import Testing

@testable import MnemeStore
@testable import StateMachine

/// Runs a scenario at a level and at the one before. It returns whether it saw the rule that this level introduced.
func expectRule(
    from level: UInt16, sourceLocation: SourceLocation = #_sourceLocation, _ isInForce: (TestStore) throws -> Bool
) throws {
    for tried in [level - 1, level] {
        let test = try TestStore()
        try test.raise(to: tried)
        #expect(try isInForce(test) == (tried == level), "at level \(tried)", sourceLocation: sourceLocation)
    }
}

extension TestStore {
    @discardableResult
    func apply(_ command: Command, by caller: String) throws -> Outcome {
        var named = envelope(command)
        named.caller = caller
        named.options = CommandOptions()
        return try #require(try apply([named]).first)
    }

    /// If the action needs approval, its request gets the id `request`.
    @discardableResult
    func request(_ action: GovernedCommand.Action, by caller: String) throws -> Outcome {
        let command = GovernedCommand(action: action, caller: caller, pendingID: "request", at: time(0))
        return try apply(.governed(command), by: caller)
    }

    func approve(by caller: String) throws -> Outcome {
        let command = DecideCommand(pendingID: "request", isApproval: true, caller: caller, freshID: "new", at: time(1))
        return try apply(.decide(command), by: caller)
    }

    @discardableResult
    func setPolicy(_ policy: String, in namespace: String) throws -> Outcome {
        let command = StandardCommand(
            namespace: namespace, memoryID: nil, placeholderID: "standard\(log.count)", parent: nil, policy: policy,
            at: time(0))
        return try apply(.setStandard(command), by: "owner")
    }

    @discardableResult
    func revert(_ id: String, to version: UInt64) throws -> Outcome {
        let command = RevertCommand(
            id: id, version: version, expectedVersion: nil, caller: "ada", pendingID: "request", at: time(2))
        return try apply(.revert(command), by: "ada")
    }

    func archive(_ id: String, reason: String = "test") throws {
        try apply(.archive(ArchiveCommand(ids: [id], reason: reason, at: time(1))))
    }

    func supersede(_ target: String, by source: String) throws {
        let key = LinkKey(sourceID: source, targetID: target, relation: SuccessorChains.relation)
        try apply(.link(LinkCommand(key: key, at: time(0))))
    }

    /// - Parameter source: a table, with an optional `WHERE` clause.
    func count(_ source: String) throws -> Int64 {
        try inspect { reader throws(StoreError) in try reader.database.integer("SELECT count(*) FROM \(source)") }
    }
}
