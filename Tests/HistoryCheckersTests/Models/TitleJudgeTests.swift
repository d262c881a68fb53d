import Testing

@testable import HistoryCheckers

/// Tests that the title checker detects lost memories even when all stores agree.
@Suite struct TitleJudgeTests {
    private static func row(_ id: String, _ title: String, _ text: String) -> TitleRow {
        TitleRow(namespace: "t", id: id, title: title, text: text)
    }

    private static func result(
        _ steps: [(TitleWrite.Kind, TitleRow, TitleWrite.Outcome)], at store: String = MeshJudge.single,
        everywhere rows: [TitleRow]
    ) -> Judgement.Result {
        let kept = row("K", "kept", "k")
        let writes = ([(.store, kept, .replicated)] + steps).map {
            TitleWrite(kind: $0.0, store: store, row: $0.1, outcome: $0.2)
        }
        let names = MeshJudge.mnemeStores + MeshJudge.formerStores
        return TitleJudge.judge(writes, finally: Dictionary(uniqueKeysWithValues: names.map { ($0, rows + [kept]) }))
            .result
    }

    @Test(arguments: [MeshJudge.single, "old-1"])
    func `a new memory that reuses a deleted title must survive`(store: String) {
        let (old, new) = (Self.row("A", "plan", "old"), Self.row("B", "plan", "new"))
        let steps: [(TitleWrite.Kind, TitleRow, TitleWrite.Outcome)] = [
            (.store, old, .replicated), (.delete, old, .committed), (.store, new, .committed),
        ]
        #expect(Self.result(steps, at: store, everywhere: [new]) == .valid)
        #expect(Self.result(steps, at: store, everywhere: []) == .invalid)
        #expect(Self.result(steps, at: store, everywhere: [old]) == .invalid)
    }

    @Test func `a changed id is a violation only if all writes went through Mneme`() {
        let (stored, crossed) = (Self.row("A", "blue", "a"), Self.row("B", "blue", "a"))
        #expect(Self.result([(.store, stored, .replicated)], everywhere: [crossed]) == .invalid)
        #expect(Self.result([(.store, stored, .replicated)], at: "old-1", everywhere: [crossed]) == .valid)
    }

    @Test func `an indeterminate deletion may take effect, but a refused one may not`() {
        let stored = Self.row("A", "blue", "a")
        #expect(Self.result([(.store, stored, .replicated), (.delete, stored, .unknown)], everywhere: []) == .valid)
        #expect(Self.result([(.store, stored, .replicated), (.delete, stored, .refused)], everywhere: []) == .invalid)
    }

    @Test func `a rename at v0_6_3 is exempt only if a push was not confirmed`() {
        for (outcome, expected) in [(TitleWrite.Outcome.replicated, Judgement.Result.invalid), (.committed, .valid)] {
            let steps: [(TitleWrite.Kind, TitleRow, TitleWrite.Outcome)] = [
                (.store, Self.row("A", "blue", "a"), .replicated), (.rename, Self.row("A", "red", "a"), outcome),
            ]
            #expect(Self.result(steps, at: "old-1", everywhere: []) == expected)
        }
    }
}
