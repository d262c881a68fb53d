import HistoryCheckers
import JSON
import Testing

/// Tests the mesh checker: convergence, the differences allowed only for v0.6.3 nodes, and violations.
struct MeshCheckerTests {
    /// A history under construction, and the final state of each store.
    private struct Run {
        var calls: [Call] = []
        var stores: [String: [String: String]] = [
            "cluster": [:], "single": [:], "old-1": [:], "old-2": [:],
        ]

        mutating func change(
            _ store: String, _ how: String, _ fact: String, to value: String?, _ outcome: Call.Outcome = .ok,
            isReplicated: Bool = true, error: String? = nil
        ) {
            let position = calls.count * 2
            calls.append(
                Call(
                    process: 1, function: MeshChecker.changeFunction, key: fact,
                    input: [.string(how), value.map { .string($0) } ?? .null],
                    output: outcome == .ok ? .bool(isReplicated) : .null, outcome: outcome, invoked: position,
                    completed: position + 1, node: store, error: error))
        }

        /// Sets a fact to the same value in every store.
        mutating func setEverywhere(_ fact: String, _ value: String?) {
            for name in stores.keys { stores[name]?[fact] = value }
        }

        var result: CheckResult { MeshChecker.check(calls, finalState: stores) }
    }

    private static let all = ["cluster", "single", "old-1", "old-2"]

    @Test(arguments: all) func `stores that all hold the last change are valid`(home: String) {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        run.change(home, "rename", "memory t1", to: "b = 1 [1]")
        run.setEverywhere("memory t1", "b = 1 [1]")
        run.change(home, "store", "memory t2", to: "a = 1 [1]")
        run.change(home, "delete", "memory t2", to: nil)
        #expect(run.result.validity == .valid, "\(run.result.json.text)")
    }

    @Test(arguments: all, [false, true])
    func `an earlier text wins only through a restore between legacy nodes`(home: String, isMissed: Bool) {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        run.change(home, "update", "memory t1", to: "a = 2 [2]", isReplicated: !isMissed)
        run.setEverywhere("memory t1", "a = 1 [1]")
        #expect(run.result.validity == .invalid)
        run.change(home, "archive", "memory t1", to: "archived")
        run.change(home, "restore", "memory t1", to: "a = 2 [2]")
        #expect(run.result.validity == (isMissed && home.hasPrefix("old") ? .valid : .invalid))
        run.stores["single"]?["memory t1"] = "a = 2 [2]"
        #expect(run.result.validity == .invalid)
    }

    @Test(arguments: [false, true])
    func `an archived memory may return only unchanged after a restore, and in every store`(isEdited: Bool) {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.change("cluster", "archive", "memory t1", to: "archived")
        run.setEverywhere("memory t1", "a = 1 [1]")
        #expect(run.result.validity == .invalid)
        run.change("cluster", "restore", "memory t1", to: "a = 1 [1]")
        if isEdited { run.change("cluster", "update", "memory t1", to: "a = 2 [2]") }
        run.change("cluster", "archive", "memory t1", to: "archived")
        run.change("cluster", "restore", "memory t1", to: "a = 1 [1]", .fail, error: "refused: 404")
        #expect(run.result.validity == (isEdited ? .invalid : .valid))
        run.stores["single"]?["memory t1"] = "archived"
        #expect(run.result.validity == .invalid)
        run.setEverywhere("memory t1", "archived")
        #expect(run.result.hasViolation("refuses to restore"))
    }

    @Test(arguments: ["cluster", "old-1"])
    func `a restore may bring back only the text at which a legacy node skipped a rename`(home: String) {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        run.change(home, "update", "memory t1", to: "a = 2 [2]")
        run.change(home, "rename", "memory t1", to: "b = 2 [2]")
        run.setEverywhere("memory t1", "a = 2 [2]")
        #expect(run.result.validity == .invalid)
        run.change(home, "archive", "memory t1", to: "archived")
        run.change(home, "restore", "memory t1", to: "b = 2 [2]")
        #expect(run.result.validity == (home == "old-1" ? .valid : .invalid))
        run.setEverywhere("memory t1", "a = 1 [1]")
        #expect(run.result.validity == .invalid)
    }

    @Test(arguments: ["cluster", "old-1"], all)
    func `a rename hides only a legacy node's archiving, from the other legacy node`(home: String, store: String) {
        for how in ["update", "rename"] {
            var run = Run()
            run.change(home, "store", "memory t1", to: "first")
            run.change(home, how, "memory t1", to: "second")
            run.change(home, "archive", "memory t1", to: "archived")
            run.setEverywhere("memory t1", "archived")
            run.stores[store]?["memory t1"] = "second"
            let isAllowed = how == "rename" && home == "old-1" && store == "old-2"
            #expect(run.result.validity == (isAllowed ? .valid : .invalid))
            run.stores[store]?["memory t1"] = "first"
            #expect(run.result.validity == .invalid)
        }
    }

    @Test func `a memory that a legacy node restored and archived may return in every store`() {
        var run = Run()
        run.change("old-1", "restore", "memory t1", to: "a = 1 [1]")
        run.change("old-1", "archive", "memory t1", to: "archived")
        run.setEverywhere("memory t1", "a = 1 [1]")
        run.stores["old-1"]?["memory t1"] = "a = 1 [1] and archived"
        #expect(run.result.validity == .valid)
        run.stores["single"]?["memory t1"] = "archived"
        #expect(run.result.validity == .invalid)
    }

    @Test(arguments: ["cluster", "old-1"], [false, true])
    func `only an unacknowledged legacy archiving may arrive after the restore`(home: String, isMissed: Bool) {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        run.change(home, "archive", "memory t1", to: "archived", isReplicated: !isMissed)
        run.change(home, "restore", "memory t1", to: "a = 1 [1]", isReplicated: false)
        run.setEverywhere("memory t1", "a = 1 [1]")
        run.stores["single"]?["memory t1"] = "archived"
        #expect(run.result.validity == (isMissed && home == "old-1" ? .valid : .invalid))
        run.stores["single"]?["memory t1"] = nil
        #expect(run.result.validity == .invalid)
    }

    @Test(arguments: all, all) func `a store with a stale memory text is detected`(home: String, late: String) {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        // A missed push is no excuse here, because the text can be fetched again.
        run.change(home, "update", "memory t1", to: "a = 2 [2]", isReplicated: false)
        run.setEverywhere("memory t1", "a = 2 [2]")
        run.stores[late]?["memory t1"] = "a = 1 [1]"
        #expect(run.result.hasViolation("memory t1 is a = 1 [1] at \(late)"))
    }

    /// Omits each kind of change that Mneme replicates from one store.
    @Test(
        arguments: [
            ("delete", "memory t1", nil, "a = 1 [1]"), ("archive", "memory t1", "archived", "a = 1 [1]"),
            ("restore", "memory t1", "a = 1 [1]", "archived"), ("link", "link t1", "related_to", nil),
            ("govern", "standard t1", "set", nil), ("clear", "standard t1", nil, "set"),
            ("ask", "request t1", "pending", nil), ("reject", "request t1", "rejected", "pending"),
        ] as [(String, String, String?, String?)])
    func `Mneme changes must reach every store`(how: String, fact: String, value: String?, old: String?) {
        for home in ["cluster", "single"] {
            for late in Self.all where late != home {
                var run = Run()
                if old != nil { run.change(home, "before", fact, to: old) }
                run.change(home, how, fact, to: value, isReplicated: false)
                run.setEverywhere(fact, value)
                #expect(run.result.validity == .valid)
                run.stores[late]?[fact] = old
                #expect(run.result.hasViolation("\(fact) is \(old ?? "nothing") at \(late)"))
            }
        }
    }

    @Test func `changes that v0_6_3 does not support may be missing only on its nodes`() {
        var run = Run()
        run.change("cluster", "link", "link t1", to: "related_to")
        run.change("cluster", "unlink", "link t1", to: nil)
        run.change("single", "link", "link t2", to: "related_to")
        run.change("single", "end", "link t2", to: "related_to until 2031")
        run.change("cluster", "name", "names t3", to: "t3-0")
        for store in ["cluster", "single"] {
            run.stores[store]?["link t2"] = "related_to until 2031"
            run.stores[store]?["names t3"] = "t3-0"
        }
        for store in ["old-1", "old-2"] {
            run.stores[store]?["link t1"] = "related_to"
            run.stores[store]?["link t2"] = "related_to"
        }
        #expect(run.result.validity == .valid, "\(run.result.json.text)")
        var late = run
        late.stores["single"]?["link t1"] = "related_to"
        #expect(late.result.hasViolation("link t1 is related_to at single"))
        late = run
        late.stores["cluster"]?["link t2"] = "related_to"
        #expect(
            late.result.hasViolation("link t2 is related_to until 2031 at single") || late.result.validity == .invalid)
        late = run
        late.stores["single"]?["names t3"] = nil
        #expect(late.result.hasViolation("names t3 is nothing at single"))
    }

    @Test func `a change from v0_6_3 may be missing only if its push was not acknowledged`() {
        for isReplicated in [true, false] {
            var run = Run()
            run.change("old-1", "store", "memory t1", to: "a = 1 [1]")
            run.change("old-1", "archive", "memory t1", to: "archived", isReplicated: isReplicated)
            run.setEverywhere("memory t1", "archived")
            run.stores["single"]?["memory t1"] = "a = 1 [1]"
            #expect(run.result.validity == (isReplicated ? .invalid : .valid))
        }
    }

    @Test func `Mneme stores must agree on a deletion that one of them received`() {
        var run = Run()
        run.change("old-1", "store", "memory t1", to: "a = 1 [1]")
        run.change("old-1", "delete", "memory t1", to: nil, isReplicated: false)
        run.setEverywhere("memory t1", "a = 1 [1]")
        #expect(run.result.validity == .valid)
        run.stores["cluster"]?["memory t1"] = nil
        #expect(run.result.validity == .invalid)
    }

    @Test func `all stores must hold the same acknowledged or indeterminate value`() {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.change("cluster", "update", "memory t1", to: "a = 2 [2]", .unknown)
        for value in ["a = 1 [1]", "a = 2 [2]"] {
            run.setEverywhere("memory t1", value)
            #expect(run.result.validity == .valid)
        }
        run.stores["single"]?["memory t1"] = "a = 1 [1]"
        #expect(run.result.validity == .invalid, "all hold the same one")
        run.setEverywhere("memory t1", nil)
        #expect(run.result.hasViolation("memory t1 is nothing at cluster"))
    }

    @Test func `a memory may be both live and archived only on a v0_6_3 node`() {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.setEverywhere("memory t1", "a = 1 [1]")
        run.stores["old-2"]?["memory t1"] = "a = 1 [1] and archived"
        #expect(run.result.validity == .valid)
        run.stores["single"]?["memory t1"] = "a = 1 [1] and archived"
        #expect(run.result.validity == .invalid)
    }

    @Test func `a v0_6_3 node may keep the archived copy of a restored and deleted memory`() {
        for hows in [["store", "archive", "restore", "delete"], ["store", "delete"]] {
            var run = Run()
            for how in hows {
                let value = how == "delete" ? nil : how == "archive" ? "archived" : "a = 1 [1]"
                run.change("cluster", how, "memory t1", to: value)
            }
            run.stores["old-1"]?["memory t1"] = "archived"
            #expect(run.result.validity == (hows.contains("archive") ? .valid : .invalid))
            run.stores["single"]?["memory t1"] = "archived"
            #expect(run.result.hasViolation("memory t1 is archived at single"))
        }
    }

    /// A v0.6.3 node fetches the memory back from a peer that has not yet received the archival.
    @Test func `an archived memory may be live on a v0_6_3 node only if v0_6_3 archived it`() {
        for home in ["old-1", "cluster"] {
            var run = Run()
            run.change(home, "store", "memory t1", to: "a = 1 [1]")
            run.change(home, "archive", "memory t1", to: "archived")
            run.setEverywhere("memory t1", "archived")
            run.stores["old-1"]?["memory t1"] = "a = 1 [1] and archived"
            #expect(run.result.validity == (home == "old-1" ? .valid : .invalid))
        }
    }

    @Test func `a memory written through all stores must converge on the last write`() {
        var run = Run()
        run.change("old-1", "write", "memory s1", to: "shared = 1 [1]", isReplicated: false)
        run.change("cluster", "write", "memory s1", to: "shared = 2 [2]")
        run.setEverywhere("memory s1", "shared = 2 [2]")
        #expect(run.result.validity == .valid)
        run.stores["old-2"]?["memory s1"] = "shared = 1 [1]"
        #expect(run.result.hasViolation("memory s1 differs between stores"))
        run.setEverywhere("memory s1", "shared = 1 [1]")
        #expect(run.result.hasViolation("not the last value written"))
    }

    @Test(arguments: all) func `only a Mneme store archives an edit that lost`(store: String) {
        var run = Run()
        run.change("cluster", "write", "memory s1", to: "shared = 1 [1]", .unknown)
        run.change("single", "write", "memory s1", to: "shared = 2 [2]")
        run.setEverywhere("memory s1", "shared = 2 [2]")
        run.stores[store]?["memory s1"] = "shared = 2 [2] and archived"
        #expect(run.result.validity == (MeshChecker.mnemeStores.contains(store) ? .valid : .invalid))
        run.stores[store]?["memory s1"] = "archived"
        #expect(run.result.hasViolation("memory s1 differs between stores"))
    }

    @Test func `refused changes, phantom facts and differing columns are detected`() {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.setEverywhere("memory t1", "a = 1 [1]")
        var other = run
        other.change("cluster", "update", "memory t1", to: "a = 2 [2]", .fail, error: "refused: 404")
        #expect(other.result.hasViolation("cluster refuses to update memory t1"))
        other = run
        other.stores["old-1"]?["memory t9"] = "x"
        #expect(other.result.hasViolation("old-1 has memory t9 = x, which was never written"))
        other = run
        other.stores["cluster"]?["row memory t1"] = "priority 5"
        other.stores["single"]?["row memory t1"] = "priority 9"
        #expect(other.result.hasViolation("row memory t1 differs"))
    }

    @Test func `a run without changes or with an unread store is unknown`() {
        #expect(Run().result.validity == .unknown)
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.setEverywhere("memory t1", "a = 1 [1]")
        run.stores["old-1"] = nil
        #expect(run.result.validity == .unknown)
    }
}
