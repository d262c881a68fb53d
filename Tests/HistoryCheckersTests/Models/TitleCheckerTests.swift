import Testing

@testable import HistoryCheckers

/// Tests that the title checker detects lost memories even when all stores agree.
@Suite struct TitleCheckerTests {
    private static func row(_ id: String, _ title: String, _ text: String) -> TitleRow {
        TitleRow(namespace: "t", id: id, title: title, text: text)
    }

    private static func validity(
        _ steps: [(TitleWrite.Kind, TitleRow, TitleWrite.Outcome)], at store: String = MeshChecker.single,
        everywhere rows: [TitleRow]
    ) -> CheckResult.Validity {
        let kept = row("K", "kept", "k")
        let writes = ([(.store, kept, .replicated)] + steps).map {
            TitleWrite(kind: $0.0, store: store, row: $0.1, outcome: $0.2)
        }
        let names = MeshChecker.mnemeStores + MeshChecker.legacyStores
        return TitleChecker.check(
            writes, finalState: Dictionary(uniqueKeysWithValues: names.map { ($0, rows + [kept]) })
        )
        .validity
    }

    @Test(arguments: [MeshChecker.single, "old-1"])
    func `a new memory that reuses a deleted title must survive`(store: String) {
        let (old, new) = (Self.row("A", "plan", "old"), Self.row("B", "plan", "new"))
        let steps: [(TitleWrite.Kind, TitleRow, TitleWrite.Outcome)] = [
            (.store, old, .replicated), (.delete, old, .committed), (.store, new, .committed),
        ]
        #expect(Self.validity(steps, at: store, everywhere: [new]) == .valid)
        #expect(Self.validity(steps, at: store, everywhere: []) == .invalid)
        #expect(Self.validity(steps, at: store, everywhere: [old]) == .invalid)
    }

    @Test func `a changed id is a violation only if all writes went through Mneme`() {
        let (stored, crossed) = (Self.row("A", "blue", "a"), Self.row("B", "blue", "a"))
        #expect(Self.validity([(.store, stored, .replicated)], everywhere: [crossed]) == .invalid)
        #expect(Self.validity([(.store, stored, .replicated)], at: "old-1", everywhere: [crossed]) == .valid)
    }

    @Test func `an indeterminate deletion may take effect, but a refused one may not`() {
        let stored = Self.row("A", "blue", "a")
        #expect(Self.validity([(.store, stored, .replicated), (.delete, stored, .unknown)], everywhere: []) == .valid)
        #expect(
            Self.validity([(.store, stored, .replicated), (.delete, stored, .refused)], everywhere: []) == .invalid)
    }

    @Test func `a rename at v0_6_3 is exempt only if a push was not confirmed`() {
        for (outcome, expected) in [
            (TitleWrite.Outcome.replicated, CheckResult.Validity.invalid), (.committed, .valid),
        ] {
            let steps: [(TitleWrite.Kind, TitleRow, TitleWrite.Outcome)] = [
                (.store, Self.row("A", "blue", "a"), .replicated), (.rename, Self.row("A", "red", "a"), outcome),
            ]
            #expect(Self.validity(steps, at: "old-1", everywhere: []) == expected)
        }
    }
}
