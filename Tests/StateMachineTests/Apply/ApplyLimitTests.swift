import Testing

@testable import MnemeStore
@testable import StateMachine

/// Commands at and beyond the limits of apply. Oversized commands are refused before any change, and memory use stays
/// bounded.
@Suite struct ApplyLimitTests {
    private static func store(level: UInt16 = FeatureLevel.max) throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: level), command: [1])
        ])
        return test
    }

    @Test func `a digest of many effects equals the hash of their concatenated bytes`() throws {
        var whole = ByteWriter(capacity: 1 << 20)
        whole.blob(StateDigest.initial)
        whole.fixed64(7)
        whole.fixed64(UInt64(bitPattern: 8))
        var digest = StateDigest()
        for _ in 0..<2 {
            digest.begin(previous: StateDigest.initial, index: 7, logTimeNanoseconds: 8)
            for number in 0..<200 {
                digest.registerWritten(
                    key: "k\(number)", version: 1, value: [UInt8](repeating: UInt8(number), count: 2_000))
            }
            let value = digest.finish()
            if whole.bytes.count < 1_000 {
                for number in 0..<200 {
                    whole.byte(StateDigest.Mark.registerWritten.rawValue)
                    whole.text("k\(number)")
                    whole.fixed64(1)
                    whole.blob([UInt8](repeating: UInt8(number), count: 2_000))
                }
            }
            #expect(value == SHA256Digest.of(whole.bytes))
        }
    }

    @Test func `a command that overflows the text buffer keeps the index consistent in any batching`() throws {
        // Tier: push
        let word = String(repeating: "lantern ", count: 120_000)
        let count = 2 * TextIndexChanges.gatheredBytesMax / word.utf8.count
        let commands =
            (0..<count).map { envelope(.store(storing("m\($0)", content: word, namespace: "big"))) } + [
                envelope(
                    .forget(
                        ForgetCommand(namespace: "big", tier: nil, pattern: "lantern", archives: true, at: time(1))))
            ]
        let once = try Self.store()
        let one = try Self.store()
        #expect(try once.apply(commands).last == .counted(count))
        for command in commands { try one.apply([command]) }
        #expect(once.store.applied().digest == one.store.applied().digest)
        #expect(try once.dump() == one.dump())
        #expect(try once.store.problems() == [] && one.store.problems() == [])
    }

    @Test func `a policy that would exceed the standard's metadata limit is refused without changes`() throws {
        let test = try Self.store()
        let agent = String(repeating: "a", count: ApplyLimits.metadataBytesMax - 100)
        try test.apply(
            .store(
                storing(
                    "standing", title: StandardRow.title("n"), content: "mine", namespace: "n",
                    metadata: "{\"agent_id\":\"\(agent)\"}")))
        let before = try test.memory("standing")
        let policy = "{\"write\":\"approve\",\"approver\":{\"agent\":\"\(String(repeating: "b", count: 90))\"}}"
        func set(_ id: String?) throws -> Outcome {
            try test.apply(
                .setStandard(
                    StandardCommand(
                        namespace: "n", memoryID: id, placeholderID: "p", parent: nil, policy: policy, at: time(9))))
        }
        for id in [nil, "standing"] {
            guard case .refused(.metadataTooLarge, _) = try set(id) else {
                Issue.record("an oversized policy was accepted")
                return
            }
        }
        #expect(try test.memory("standing") == before)
        #expect(try test.read { reader throws(StoreError) in try reader.standard(of: "n") } == nil)
    }

    @Test func `the tagged standard is the first unexpired match of its namespace in list order`() throws {
        let test = try Self.store()
        let tag = StandardRow.tag
        try test.apply(.store(storing("other", namespace: "else", tags: [tag])))
        try test.apply(.store(storing("words", namespace: "n", tags: ["namespace standard"], priority: 9)))
        try test.apply(.store(storing("old", namespace: "n", tags: [tag], priority: 8, expiresAt: time(1))))
        try test.apply(.store(storing("low", namespace: "n", tags: [tag], priority: 3)))
        // Stored in the same batch as the command that looks it up.
        let outcomes = try test.apply([
            envelope(.store(storing("high", namespace: "n", tags: ["x", tag], priority: 6))),
            envelope(
                .setStandard(
                    StandardCommand(
                        namespace: "n", memoryID: nil, placeholderID: "p", parent: nil, policy: nil, at: time(5)))),
        ])
        #expect(outcomes.last == .standardSet(id: "high", parent: nil))
    }

    @Test func `consolidating into too many tags is refused and keeps the source memories`() throws {
        let test = try Self.store(level: FeatureLevel.changeStream)
        for part in 0..<3 {
            let tags = (0..<400).map { "t\(part)-\($0)" }
            try test.apply(.store(storing("m\(part)", tags: tags)))
        }
        func consolidate(_ ids: [String]) throws -> Outcome {
            try test.apply(
                .consolidate(
                    ConsolidateCommand(
                        ids: ids, id: "new", title: "sum", summary: "s", namespace: "global", tier: .long,
                        source: "api", agentID: "ada", at: time(1))))
        }
        #expect(
            try consolidate(["m0", "m1", "m2"]) == .refused(.tooManyTags, detail: "\(ApplyLimits.tagsMax)"))
        #expect(try test.memory("m1") != nil)
        guard case .stored = try consolidate(["m0", "m1"]) else {
            Issue.record("800 tags were refused")
            return
        }
    }

    @Test func `an entity's aliases stay bounded across repeated registrations`() throws {
        let test = try Self.store()
        func register(_ aliases: [String]) throws -> Outcome {
            try test.apply(
                .registerEntity(
                    EntityCommand(
                        id: "e", name: "entity", namespace: "n", aliases: aliases, metadata: #"{"kind":"entity"}"#,
                        at: time(1))))
        }
        for part in 0..<2 { _ = try register((0..<1_000).map { "\(part) \($0)" }) }
        #expect(try register(["one more"]) == .refused(.tooManyAliases, detail: "\(ApplyLimits.aliasesMax)"))
        guard case .entity(_, false, let aliases) = try register(["0 1", "1 1"]) else {
            Issue.record("known aliases were refused")
            return
        }
        #expect(aliases.count == ApplyLimits.aliasesMax)
        let more = ImportCommand(
            aliases: [ImportedAlias(entityID: "e", alias: "imported", createdAt: time(2))], at: time(2))
        guard case .imported(_, _, let errors, _) = try test.apply(.importRows(more)) else {
            Issue.record("the import returned no report")
            return
        }
        #expect(errors == ["alias imported of e: it has \(ApplyLimits.aliasesMax) already"])
    }

    @Test func `imported rows follow a merged memory, and dangling links are reported`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("here", title: "same", namespace: "n")))
        func memory(_ id: String, _ title: String) -> ImportedMemory {
            ImportedMemory(storing(id, title: title, namespace: "n").memory(version: 0))
        }
        func link(_ source: String, _ target: String) -> ImportedLink {
            ImportedLink(key: LinkKey(sourceID: source, targetID: target, relation: "related_to"))
        }
        let command = ImportCommand(
            memories: [memory("a", "same"), memory("b", "new")],
            links: [link("a", "b"), link("b", "nowhere"), link("a", "here")],
            aliases: [ImportedAlias(entityID: "a", alias: "nick", createdAt: time(1))],
            standards: [ImportedStandard(namespace: "n", memoryID: "a", parent: nil, updatedAt: time(1))], at: time(1))
        #expect(
            try test.apply(.importRows(command))
                == .imported(
                    count: 2, links: 1, errors: ["link b -> nowhere: there is no memory nowhere"],
                    merged: [MergedID(id: "a", into: "here")]))
        let links = try test.read { reader throws(StoreError) in try reader.links(of: "here") }
        #expect(links.map(\.targetID) == ["b"])
        #expect(try test.read { reader throws(StoreError) in try reader.standard(of: "n")?.memoryID } == "here")
        #expect(
            try test.read { reader throws(StoreError) in try reader.entity(alias: "nick", namespace: nil)?.id }
                == "here")
    }

    @Test func `a purge respects its limit, and the ID of a pending action cannot be reused`() throws {
        let test = try Self.store()
        for number in 0..<5 { try test.apply(.store(storing("m\(number)"))) }
        try test.apply(.archive(ArchiveCommand(ids: (0..<5).map { "m\($0)" }, reason: "r", at: time(1))))
        func purge(_ count: Int?) throws -> Outcome {
            try test.apply(.purge(PurgeCommand(archivedBefore: time(2), countMax: count)))
        }
        #expect(try [purge(2), purge(2), purge(nil)] == [.counted(2), .counted(2), .counted(1)])

        try test.apply(
            .setStandard(
                StandardCommand(
                    namespace: "n", memoryID: nil, placeholderID: "s", parent: nil, policy: #"{"write":"approve"}"#,
                    at: time(1))))
        func ask(_ id: String) throws -> Outcome {
            try test.apply(
                .governed(
                    GovernedCommand(
                        action: .store(storing(id, namespace: "n")), caller: "ada", pendingID: "p", at: time(2))))
        }
        #expect(try [ask("x"), ask("y")] == [.queued(pendingID: "p", memoryID: nil), .idTaken(id: "p")])
    }
}
