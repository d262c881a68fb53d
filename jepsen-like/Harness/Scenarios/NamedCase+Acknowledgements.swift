import JSON
import Randomness

/// Cases S13, S14 and S14b: acknowledged writes that are on only one node, or on no disk.
extension NamedCase {
    static let acknowledgements = [
        NamedCase(
            "S13", "a link is acknowledged by a node that lacks one end",
            legacyBehaviour: "the acknowledged link is lost",
            run: linkToMissingMemory),
        NamedCase(
            "S14", "the node that acknowledged dies at once", legacyBehaviour: "one node never receives the deletion",
            run: deadOrigin),
        NamedCase(
            "S14b", "power fails right after an acknowledgement", legacyBehaviour: "the write was not on any disk",
            hasShims: true, run: powerLoss),
    ]

    @Sendable private static func linkToMissingMemory(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. Y is on all nodes. C is cut off while A and B store X.
        try await fixture.makeLeader(a)
        let y = try await a.create("Y")
        try await fixture.everywhere("Y's title", is: "Y") { await $0.memory(y, "title") }
        await fixture.isolate(c)
        let x = try await a.create("X")
        try fixture.requireSetup("C lacks X", await c.memory(x, nil, .stale) == .null)
        // 2. C reconnects, and A's messages to B are dropped. A link from Y to X is created, which only C can
        // acknowledge.
        await fixture.heal()
        await fixture.drop(from: a, to: b)
        try await a.send("POST", "/api/v1/links", ["source_id": .string(y), "target_id": .string(x)]).expect(201)
        let atB = await b.value("/api/v1/links/\(y)", "links", .stale)
        try fixture.requireSetup("B has not received the link", atB == [])
        // 3. A is killed, and its messages to B are lost. B and C must have the link, and so must A after its restart.
        try await fixture.kill(a)
        await fixture.heal()
        let target: @Sendable (CaseNode) async -> JSONValue = {
            await $0.value("/api/v1/links/\(y)", "links").arrayValue?.first?["target_id"] ?? .null
        }
        try await fixture.everywhere("the target of Y's link", is: .string(x), target)
        try await fixture.start(a)
        try await fixture.everywhere("the target of Y's link", is: .string(x), target)
    }

    @Sendable private static func deadOrigin(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        try await fixture.makeLeader(a)
        let (m, n, o) = (try await a.create("M"), try await a.create("N"), try await a.create("O"))
        try await fixture.everywhere("all titles", is: ["M", "N", "O"]) { await $0.titles() }
        // 1. A's messages to C are dropped. M is deleted, N archived and O renamed, and only B acknowledges.
        await fixture.drop(from: a, to: c)
        try await a.delete(m).expect(200)
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(n)]]).expect(200)
        try await a.update(o, ["title": "O2"]).expect(200)
        try fixture.requireSetup(
            "C has not received it", await c.titles(in: CaseNode.namespace, .stale) == ["M", "N", "O"])
        // 2. A is killed before it can send these changes to C, so C must get them from B.
        try await fixture.kill(a)
        await fixture.heal()
        try await fixture.everywhere("all titles without A", is: ["O2"]) { await $0.titles() }
        try await fixture.start(a)
        try await fixture.everywhere("all titles", is: ["O2"]) { await $0.titles() }
    }

    @Sendable private static func powerLoss(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        guard let shims = fixture.mneme.options.shims else { throw .unprovoked("the disk shim is not loaded") }
        var rng = SplitMix64(seed: fixture.bed.seed, stream: "power")
        var (titles, lost): ([JSONValue], UInt64) = ([], 0)
        for round in 1...3 {
            // 1. C is cut off, so the following writes are on A and B only.
            try await fixture.makeLeader(a)
            await fixture.isolate(c)
            for number in 1...4 {
                _ = try await a.create("M\(round)\(number)")
                titles.append(.string("M\(round)\(number)"))
            }
            let atC = await c.titles(in: CaseNode.namespace, .stale).arrayValue ?? []
            try fixture.requireSetup("C lacks what was just written", atC.count == titles.count - 4)
            // 2. Both lose power right after acknowledging a fifth write, and lose all unsynced data.
            titles.append(.string("M\(round)5"))
            _ = try await a.create("M\(round)5")
            let loss = try await CaseFailure.harness { () async throws(HarnessError) in
                try await UnsyncedLoss.cutPower(from: [a.index, b.index], fixture.mneme, shims, isTotal: true, &rng)
            }
            lost += loss.blocks + loss.names
            for node in [a, b] { try await fixture.start(node) }
            await fixture.heal()
            // 3. Every acknowledged write must still be there.
            try await fixture.everywhere("all titles after blackout \(round)", is: .array(titles)) { await $0.titles() }
        }
        try fixture.requireSetup("the blackouts discarded unsynced data", lost > 0)
    }
}
