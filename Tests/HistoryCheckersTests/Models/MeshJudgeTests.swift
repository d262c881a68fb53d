import HistoryCheckers
/// What the judge of federated stores accepts, what it excuses in v0.6.3 only, and what it finds.
import JSON
import Testing

struct MeshJudgeTests {
    /// A history under construction, and what each store holds at its end.
    private struct Run {
        var calls: [Call] = []
        var stores: [String: [String: String]] = [
            "cluster": [:], "single": [:], "old-1": [:], "old-2": [:],
        ]

        mutating func change(
            _ store: String, _ how: String, _ fact: String, to value: String?, _ outcome: Call.Outcome = .ok,
            isTold: Bool = true, error: String? = nil
        ) {
            let place = calls.count * 2
            calls.append(
                Call(
                    process: 1, function: MeshJudge.changeFunction, key: fact,
                    input: [.string(how), value.map { .string($0) } ?? .null],
                    output: outcome == .ok ? .bool(isTold) : .null, outcome: outcome, invoked: place,
                    completed: place + 1, node: store, error: error))
        }

        /// The same everywhere.
        mutating func hold(_ fact: String, _ value: String?) { for name in stores.keys { stores[name]?[fact] = value } }

        var judgement: Judgement { MeshJudge.judge(calls, finally: stores) }
    }

    private static let all = ["cluster", "single", "old-1", "old-2"]

    @Test(arguments: all) func `what all stores hold as it was last changed is right`(home: String) {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        run.change(home, "rename", "memory t1", to: "b = 1 [1]")
        run.hold("memory t1", "b = 1 [1]")
        run.change(home, "store", "memory t2", to: "a = 1 [1]")
        run.change(home, "delete", "memory t2", to: nil)
        #expect(run.judgement.result == .valid, "\(run.judgement.json.text)")
    }

    @Test(arguments: all, all) func `a store that missed the last text of a memory is found`(home: String, late: String)
    {
        var run = Run()
        run.change(home, "store", "memory t1", to: "a = 1 [1]")
        // Whether all heard of it does not matter: texts can be read again.
        run.change(home, "update", "memory t1", to: "a = 2 [2]", isTold: false)
        run.hold("memory t1", "a = 2 [2]")
        run.stores[late]?["memory t1"] = "a = 1 [1]"
        #expect(run.judgement.says("memory t1 is a = 1 [1] at \(late)"))
    }

    /// Each kind of change that Mneme tells, left out for one store.
    @Test(
        arguments: [
            ("delete", "memory t1", nil, "a = 1 [1]"), ("archive", "memory t1", "archived", "a = 1 [1]"),
            ("restore", "memory t1", "a = 1 [1]", "archived"), ("link", "link t1", "related_to", nil),
            ("govern", "standard t1", "set", nil), ("clear", "standard t1", nil, "set"),
            ("ask", "request t1", "pending", nil), ("reject", "request t1", "rejected", "pending"),
        ] as [(String, String, String?, String?)])
    func `whatever a Mneme store changed arrives everywhere`(how: String, fact: String, value: String?, old: String?) {
        for home in ["cluster", "single"] {
            for late in Self.all where late != home {
                var run = Run()
                if old != nil { run.change(home, "before", fact, to: old) }
                run.change(home, how, fact, to: value, isTold: false)
                run.hold(fact, value)
                #expect(run.judgement.result == .valid)
                run.stores[late]?[fact] = old
                #expect(run.judgement.says("\(fact) is \(old ?? "nothing") at \(late)"))
            }
        }
    }

    @Test func `what v0.6.3 has no words for is excused there, and nowhere else`() {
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
        #expect(run.judgement.result == .valid, "\(run.judgement.json.text)")
        var late = run
        late.stores["single"]?["link t1"] = "related_to"
        #expect(late.judgement.says("link t1 is related_to at single"))
        late = run
        late.stores["cluster"]?["link t2"] = "related_to"
        #expect(late.judgement.says("link t2 is related_to until 2031 at single") || late.judgement.result == .invalid)
        late = run
        late.stores["single"]?["names t3"] = nil
        #expect(late.judgement.says("names t3 is nothing at single"))
    }

    @Test func `what v0.6.3 told in vain may be missing, and what all acknowledged may not`() {
        for isTold in [true, false] {
            var run = Run()
            run.change("old-1", "store", "memory t1", to: "a = 1 [1]")
            run.change("old-1", "archive", "memory t1", to: "archived", isTold: isTold)
            run.hold("memory t1", "archived")
            run.stores["single"]?["memory t1"] = "a = 1 [1]"
            #expect(run.judgement.result == (isTold ? .invalid : .valid))
        }
    }

    @Test func `Mneme stores agree on a deletion that one of them heard of`() {
        var run = Run()
        run.change("old-1", "store", "memory t1", to: "a = 1 [1]")
        run.change("old-1", "delete", "memory t1", to: nil, isTold: false)
        run.hold("memory t1", "a = 1 [1]")
        #expect(run.judgement.result == .valid)
        run.stores["cluster"]?["memory t1"] = nil
        #expect(run.judgement.result == .invalid)
    }

    @Test func `a store holds what it acknowledged, or what may have happened`() {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.change("cluster", "update", "memory t1", to: "a = 2 [2]", .unknown)
        for value in ["a = 1 [1]", "a = 2 [2]"] {
            run.hold("memory t1", value)
            #expect(run.judgement.result == .valid)
        }
        run.stores["single"]?["memory t1"] = "a = 1 [1]"
        #expect(run.judgement.result == .invalid, "all hold the same one")
        run.hold("memory t1", nil)
        #expect(run.judgement.says("memory t1 is nothing at cluster"))
    }

    @Test func `a memory that is live and archived is excused at v0_6_3 only`() {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.hold("memory t1", "a = 1 [1]")
        run.stores["old-2"]?["memory t1"] = "a = 1 [1] and archived"
        #expect(run.judgement.result == .valid)
        run.stores["single"]?["memory t1"] = "a = 1 [1] and archived"
        #expect(run.judgement.result == .invalid)
    }

    @Test func `v0_6_3 may keep the archived copy of what was restored and deleted`() {
        for hows in [["store", "archive", "restore", "delete"], ["store", "delete"]] {
            var run = Run()
            for how in hows {
                let value = how == "delete" ? nil : how == "archive" ? "archived" : "a = 1 [1]"
                run.change("cluster", how, "memory t1", to: value)
            }
            run.stores["old-1"]?["memory t1"] = "archived"
            #expect(run.judgement.result == (hows.contains("archive") ? .valid : .invalid))
            run.stores["single"]?["memory t1"] = "archived"
            #expect(run.judgement.says("memory t1 is archived at single"))
        }
    }

    /// A node of v0.6.3 reads the memory back from whoever had not heard yet.
    @Test func `v0_6_3 may have live what it archived by itself, but not what a Mneme store archived`() {
        for home in ["old-1", "cluster"] {
            var run = Run()
            run.change(home, "store", "memory t1", to: "a = 1 [1]")
            run.change(home, "archive", "memory t1", to: "archived")
            run.hold("memory t1", "archived")
            run.stores["old-1"]?["memory t1"] = "a = 1 [1] and archived"
            #expect(run.judgement.result == (home == "old-1" ? .valid : .invalid))
        }
    }

    @Test func `of a memory that everybody writes the last text is everywhere`() {
        var run = Run()
        run.change("old-1", "write", "memory s1", to: "shared = 1 [1]", isTold: false)
        run.change("cluster", "write", "memory s1", to: "shared = 2 [2]")
        run.hold("memory s1", "shared = 2 [2]")
        #expect(run.judgement.result == .valid)
        run.stores["old-2"]?["memory s1"] = "shared = 1 [1]"
        #expect(run.judgement.says("memory s1 is not the same everywhere"))
        run.hold("memory s1", "shared = 1 [1]")
        #expect(run.judgement.says("not what was written last"))
    }

    @Test func `refusals, strangers and other columns are found`() {
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.hold("memory t1", "a = 1 [1]")
        var other = run
        other.change("cluster", "update", "memory t1", to: "a = 2 [2]", .fail, error: "refused: 404")
        #expect(other.judgement.says("cluster refuses to update memory t1"))
        other = run
        other.stores["old-1"]?["memory t9"] = "x"
        #expect(other.judgement.says("old-1 has memory t9 = x, which nobody made"))
        other = run
        other.stores["cluster"]?["row memory t1"] = "priority 5"
        other.stores["single"]?["row memory t1"] = "priority 9"
        #expect(other.judgement.says("row memory t1 differs"))
    }

    @Test func `a run without changes, or with a store that was not read, proves nothing`() {
        #expect(Run().judgement.result == .unknown)
        var run = Run()
        run.change("cluster", "store", "memory t1", to: "a = 1 [1]")
        run.hold("memory t1", "a = 1 [1]")
        run.stores["old-1"] = nil
        #expect(run.judgement.result == .unknown)
    }
}
