import Testing

@testable import MnemeStore
@testable import StateMachine

/// Webhook events from feature level 3 on, and the delivery cursor of each subscriber.
@Suite struct SubscriberTests {
    private static func store() throws -> TestStore {
        let test = try TestStore()
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func subscribe(_ test: TestStore, _ id: String) throws {
        try test.apply(
            .subscribe(
                SubscribeCommand(
                    id: id, url: "https://example.com/", events: "*", secretHash: [], namespaceFilter: nil,
                    agentFilter: nil, caller: "ada", agentRowID: "r-\(id)", at: time(0))))
    }

    private static func storeAlone(_ test: TestStore, _ id: String, caller: String, pendingID: String = "p") throws {
        try test.apply(
            .governed(
                GovernedCommand(
                    action: .store(storing(id, namespace: "n")), caller: caller, pendingID: pendingID,
                    at: time(1))))
    }

    private static func events(_ test: TestStore, after number: Int64) throws -> [Change] {
        try test.read { reader throws(StoreError) in
            try reader.changes(after: number, limit: 100, onlyAnnounced: true).changes
        }
    }

    @Test func `a single store emits an event with the requester's name, even if another approved it`() throws {
        let test = try Self.store()
        try Self.storeAlone(test, "before", caller: "ada")
        try Self.subscribe(test, "s")
        let cursor = try #require(try test.read { reader throws(StoreError) in try reader.cursors() }["s"])
        try test.apply(.storeBatch([storing("bulk", namespace: "n")]))
        try Self.storeAlone(test, "a", caller: "bob")
        try test.apply(
            .setStandard(
                StandardCommand(
                    namespace: "n", memoryID: nil, placeholderID: "rules", parent: nil,
                    policy: #"{"write":"approve","approver":{"consensus":1}}"#, at: time(1))))
        try Self.storeAlone(test, "late", caller: "eve", pendingID: "p2")
        #expect(try Self.events(test, after: cursor).map(\.id) == ["a"])
        try test.apply(
            .registerAgent(AgentCommand(agentID: "judge", agentType: "human", capabilities: [], id: "j", at: time(1))))
        try test.apply(
            .decide(DecideCommand(pendingID: "p2", isApproval: true, caller: "judge", freshID: "made", at: time(1))))
        let events = try Self.events(test, after: cursor)
        #expect(events.map(\.id) == ["a", "made"] && events.map(\.agentID) == ["bob", "eve"])
        #expect(events.allSatisfy { $0.other == "n" })
        #expect(try test.read { reader throws(StoreError) in try reader.deliveries(limit: 9) } == [])
    }

    @Test func `a subscriber's cursor only advances, deliveries are counted, and failures can be retried`() throws {
        let test = try Self.store()
        try Self.subscribe(test, "s")
        for id in ["a", "b"] { try Self.storeAlone(test, id, caller: "bob") }
        let events = try Self.events(test, after: 0)
        let refused = DeadLetter(change: events[0].number, kind: "stored", id: "a", reason: "answered 400")
        func note(_ note: SubscriberUpdate) throws -> Outcome {
            try test.apply(.recordProgress(RecordProgressCommand(subscribers: [note], at: time(2))))
        }
        #expect(
            try note(.init(id: "s", cursor: events[1].number, deliveredCount: 1, deadLetters: [refused])) == .counted(1)
        )
        #expect(try note(.init(id: "s", cursor: 5)) == .counted(1))
        #expect(try note(.init(id: "nobody", cursor: 5)) == .counted(0))
        #expect(try test.read { reader throws(StoreError) in try reader.cursors() } == ["s": events[1].number])
        func counts() throws -> [Int64] {
            let row = try test.read { reader throws(StoreError) in try reader.subscriptions(owner: nil) }.first
            return [row?.dispatchCount ?? -1, row?.failureCount ?? -1]
        }
        #expect(try counts() == [2, 1])

        #expect(try note(.init(id: "s", retries: [events[0].number, 77])) == .counted(1))
        let again = try test.read { reader throws(StoreError) in try reader.webhookEventsToRetry(limit: 9) }
        #expect(again["s"]?.map(\.id) == ["a"])
        #expect(try note(.init(id: "s", redelivered: [events[0].number, 77])) == .counted(1))
        #expect(try counts() == [3, 1])
        #expect(try test.read { reader throws(StoreError) in try reader.deadLetters(of: "s", limit: 9) } == [])
    }

    @Test func `unsubscribing removes the subscription's cursor and dead letters`() throws {
        let test = try Self.store()
        try Self.subscribe(test, "s")
        let refused = DeadLetter(change: 3, kind: "stored", id: "a", reason: "answered 400")
        try test.apply(
            .recordProgress(RecordProgressCommand(subscribers: [.init(id: "s", deadLetters: [refused])], at: time(2))))
        try test.apply(.unsubscribe(UnsubscribeCommand(id: "s")))
        #expect(try test.read { reader throws(StoreError) in try reader.cursors() } == [:])
        #expect(try test.read { reader throws(StoreError) in try reader.deadLetters(of: "s", limit: 9) } == [])
    }

    @Test func `webhook events are read in pages, with no gap reported while nothing was trimmed`() throws {
        let test = try Self.store()
        for number in 0..<20 { try Self.storeAlone(test, "m\(number)", caller: "ada") }
        let all = try test.read { reader throws(StoreError) in
            try reader.changes(after: 0, limit: 7, onlyAnnounced: true)
        }
        #expect(all.changes.count == 7 && all.end == all.changes.last?.number && all.removedThrough == nil)
        let rest = try test.read { reader throws(StoreError) in
            try reader.changes(after: all.end, limit: 99, onlyAnnounced: true)
        }
        #expect(rest.changes.count == 13 && rest.end >= rest.changes.last?.number ?? .max)
    }
}
