import Testing

@testable import MnemeStore
@testable import StateMachine

/// The work of a forget that takes several steps.
@Suite struct ForgetCostTests {
    private static func sqliteSteps(amongOtherRows count: Int) throws -> Int {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.policyEnforcement)
        let own = (0..<5).map { storing("own\($0)", namespace: "own") }
        let others = (0..<count).map { storing("other\($0)", namespace: "other") }
        try test.apply((own + others).map { envelope(.store($0)) })
        let command = ForgetCommand(namespace: "own", tier: nil, pattern: nil, archives: false, at: time(1))
        var options = CommandOptions()
        options.step = RemovalStep(bytesMax: 3 * RemovalStep.rowBytes)
        var step = envelope(.forget(command))
        step.options = options
        if case .unfinished(_, let cursor)? = try test.apply([step]).first { options.step?.cursor = cursor }
        try #require(options.step?.cursor != nil)
        step.options = options
        _ = try test.store.withWriteConnection { (database) throws(StoreError) in takeSteps(database) }
        #expect(try test.apply([step]) == [.counted(2)])
        return try test.store.withWriteConnection { (database) throws(StoreError) in takeSteps(database) }
    }

    @Test func `a later step does not read the rows of other namespaces`() throws {
        let (few, many) = (try Self.sqliteSteps(amongOtherRows: 10), try Self.sqliteSteps(amongOtherRows: 1_000))
        // A scan takes at least three instructions for each row.
        #expect(many < few + 2_000)
    }
}
