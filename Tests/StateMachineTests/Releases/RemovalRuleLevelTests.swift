import Testing

@testable import MnemeStore
@testable import StateMachine

/// The levels at which rules for the archive, the history and erasure begin.
@Suite struct RemovalRuleLevelTests {
    private func agree(on seconds: Int64, _ test: TestStore) throws {
        try test.apply(.requestTime(RequestTimeCommand(voters: [1])))
        let now = baseNanoseconds + seconds * Timestamp.nanosecondsPerSecond
        try test.apply(.reportTime(ReportTimeCommand(node: 1, round: test.store.applied().index, nanoseconds: now)))
    }

    private func deleteMergedMemoryAtPeer(_ test: TestStore) throws {
        let archived = ImportedArchive(
            memory: storing("a").memory(version: 0), archivedAt: time(1), reason: ArchiveInfo.mergedReason)
        try test.apply(.importRows(ImportCommand(archived: [archived], at: time(1))))
        var push = PushCommand(sender: "peer", at: time(2))
        push.deletions = ["a"]
        try test.apply(.push(push))
    }

    @Test func `a corrected clock brings back what the wrong one expired`() throws {
        try expectRule(from: FeatureLevel.mergeAndAuthFixes) { test in
            try test.apply(.store(storing("a", expiresAt: time(100))))
            try agree(on: 90_000, test)
            try test.apply(.collect(CollectCommand(at: time(90_000), archives: true, countMax: 9)), at: 90_000)
            try agree(on: 1, test)
            return try test.memory("a") != nil
        }
    }

    @Test func `an import that an erasure has overtaken stores nothing, and makes the nodes scrub again`() throws {
        try expectRule(from: FeatureLevel.trustedTime) { test in
            try test.apply(.store(storing("a")))
            let row = try #require(try test.memory("a"))
            try test.apply(.erase(EraseCommand(id: "a")))
            let archived = ImportedArchive(memory: row, archivedAt: time(1), reason: "forget")
            let rows = ImportCommand(memories: [ImportedMemory(row)], archived: [archived], at: time(1))
            try test.apply(.mergeRows(MergeRowsCommand(rows: rows, rule: .replace)))
            return try ["memories", "archive", "erasures"].map(test.count) == [0, 0, 2]
        }
    }

    @Test(arguments: [false, true])
    func `a text that a Mneme store replaces is archived unless that store has had it`(isKnown: Bool) throws {
        for level in [FeatureLevel.trustedTime - 1, FeatureLevel.trustedTime] {
            let test = try TestStore()
            try test.raise(to: level)
            try test.apply(.store(storing("a")))
            var edited = try #require(try test.memory("a"))
            let times = [time(9)] + (isKnown ? [edited.updatedAt] : [])
            edited.content = "edited at the peer"
            edited.updatedAt = time(9)
            var push = PushCommand(sender: "peer", at: time(10))
            push.storeID = "other"
            push.memories = [ImportedMemory(edited)]
            push.revivalTimes = EarlierVersions(id: "a", times: times.compactMap { Timestamp.parse($0) }).presenceTimes
            try test.apply(.push(push))
            #expect(try test.memory("a")?.content == edited.content)
            let isArchived = level == FeatureLevel.trustedTime && !isKnown
            #expect(try test.count("archive") == (isArchived ? 1 : 0))
        }
    }

    @Test func `a peer's deletion removes a memory that a merge archived`() throws {
        try expectRule(from: FeatureLevel.mergeAndAuthFixes) { test in
            try deleteMergedMemoryAtPeer(test)
            return try test.count("archive") == 0
        }
    }

    @Test func `a peer's deletion records the namespace of an archived id`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try deleteMergedMemoryAtPeer(test)
            return try test.count("former_id_namespaces") == 1
        }
    }

    @Test func `a peer's deletion leaves a tombstone beside an archived copy`() throws {
        try expectRule(from: FeatureLevel.removals) { test in
            try test.apply(.store(storing("a")))
            try test.archive("a")
            var push = PushCommand(sender: "peer", at: time(2))
            push.storeID = "peer"
            push.deletions = ["a"]
            push.removalTimes = [PresenceTime(id: "a", nanoseconds: baseNanoseconds + 2_000_000_000)]
            try test.apply(.push(push))
            return try test.count("tombstones") == 1
        }
    }

    @Test func `an import lowers a priority`() throws {
        try expectRule(from: FeatureLevel.removals) { test in
            try test.apply(.store(storing("a")))
            var lowered = try #require(try test.memory("a"))
            lowered.priority = 1
            lowered.updatedAt = time(5)
            let rows = ImportCommand(memories: [ImportedMemory(lowered)], at: time(6))
            var options = CommandOptions()
            options.replacesRank = true
            var merge = envelope(.mergeRows(MergeRowsCommand(rows: rows, rule: .replace)))
            merge.options = options
            _ = try test.apply([merge])
            return try test.memory("a")?.priority == 1
        }
    }

    @Test func `a purge removes the text from stored outcomes`() throws {
        try expectRule(from: FeatureLevel.history) { test in
            try test.apply(.store(storing("a")))
            try test.apply(.update(UpdateCommand(id: "a", content: "secret", at: time(1))), key: "k")
            try test.archive("a")
            try test.apply(.purge(PurgeCommand(archivedBefore: nil, countMax: 9)))
            return try test.count("sessions WHERE instr(outcome, CAST('secret' AS BLOB))") == 0
        }
    }

    @Test func `the archive keeps equal texts of one id in two namespaces`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try test.apply(.store(storing("a", namespace: "one")))
            let other = storing("a", namespace: "two").memory(version: 0)
            let archived = ImportedArchive(memory: other, archivedAt: time(0), reason: "test")
            try test.apply(.importRows(ImportCommand(archived: [archived], at: time(0))))
            try test.archive("a")
            return try test.count("archive") == 2
        }
    }

    @Test func `a link replaces an imported bypass`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try test.apply(.storeBatch(["a", "b", "c"].map { storing($0) }))
            let key = LinkKey(sourceID: "c", targetID: "a", relation: SuccessorChains.relation)
            let bypass = ImportedLink(key: key, createdAt: time(0), observedBy: "mneme:bypass")
            try test.apply(.importRows(ImportCommand(links: [bypass], at: time(0))))
            try test.supersede("a", by: "b")
            try test.supersede("b", by: "c")
            return try test.count("links") == 2
        }
    }

    @Test func `a second erasure removes an imported copy from the archive`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            let id = "00000000-0000-4000-8000-000000000001"
            try test.apply(.store(storing(id)))
            try test.apply(.erase(EraseCommand(id: id)))
            let copy = ImportedArchive(memory: storing(id + "-7").memory(version: 0), archivedAt: time(1), reason: "r")
            try test.apply(.importRows(ImportCommand(archived: [copy], at: time(1))))
            try test.apply(.erase(EraseCommand(id: id)))
            return try test.count("archive") == 0
        }
    }

    @Test func `an erasure removes the response of a peer that rejected the memory`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try test.apply(.store(storing("a")))
            let letter = DeadLetter(change: 1, kind: "memory", id: "a", reason: "answered 400: secret")
            let update = RecordProgressCommand.PeerUpdate(address: "peer", acked: 1, deadLetters: [letter])
            try test.apply(.recordProgress(RecordProgressCommand(peers: [update], at: time(1))))
            try test.apply(.erase(EraseCommand(id: "a")))
            return try test.count("parked WHERE reason = 'answered 400'") == 1
        }
    }

    @Test func `an erasure of records finishes the sweep that names them`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            for number in 0..<6 {
                let space = RecordSpace(["s", "\(number)"])
                let puts = (0..<200).map { RecordStep(.put(space, key: "\($0)", RecordContent([49]))) }
                try test.apply(.writeRecords(WriteRecordsCommand(puts)))
            }
            let all = RecordSelection(RecordSpace(["s"]), isPrefix: true)
            try test.apply(.writeRecords(WriteRecordsCommand([RecordStep(.deleteAll(all))])))
            try test.apply(.eraseRecords(EraseRecordsCommand(RecordSelection(RecordSpace(["s", "5"])))))
            return try test.count("record_sweeps") == 0
        }
    }

    @Test func `without a history, texts newer than the agreed time are dropped too`() throws {
        try expectRule(from: FeatureLevel.historyFixes) { test in
            try agree(on: 0, test)
            try test.apply(.store(storing("a")))
            try test.apply(.update(UpdateCommand(id: "a", content: "new", at: time(9))), at: 9)
            var retention = RetentionCommand()
            retention.historySeconds = 0
            try test.apply(.retention(retention))
            try test.apply(.trimHistory(TrimHistoryCommand()))
            return try test.count("changes WHERE length(before) > 0") == 0
        }
    }

    @Test(arguments: FeatureLevel.history...FeatureLevel.max)
    func `a revert finds its version at every level`(level: UInt16) throws {
        let test = try TestStore()
        try test.raise(to: level)
        try test.apply(.store(storing("a", content: "old")))
        try test.apply(.update(UpdateCommand(id: "a", content: "new", at: time(1))))
        try test.revert("a", to: 2)
        #expect(try test.memory("a")?.content == "old")
    }

    @Test(arguments: FeatureLevel.records...FeatureLevel.max)
    func `an import recognizes an unchanged record at every level`(level: UInt16) throws {
        let test = try TestStore()
        try test.raise(to: level)
        let space = RecordSpace(["s"])
        try test.apply(.writeRecords(WriteRecordsCommand([RecordStep(.put(space, key: "k", RecordContent([49])))])))
        let records = try test.inspect { reader throws(StoreError) in
            try reader.records([RecordQuery(RecordSelection(space))], at: baseNanoseconds)[0].items
        }
        var report = MergeReport()
        report.unchanged = 1
        #expect(try test.apply(.importRecords(ImportRecordsCommand(records, rule: .replace))) == .merged(report))
    }
}
