import JSON

/// Cases S13, S14 and S14b: acknowledged writes that are on only one node, or on no disk.
extension NamedCase {
    static let acknowledgements = [
        NamedCase(
            "S13", "a link is acknowledged by a node that lacks one end", before: "the acknowledged link is nowhere",
            play: linkToTheUnknown),
        NamedCase(
            "S14", "the node that acknowledged dies at once", before: "one node never hears of the deletion",
            play: deadOrigin),
        NamedCase(
            "S14b", "power fails right after an acknowledgement", before: "the write was not on any disk",
            hasShims: true, play: powerLoss),
    ]

    @Sendable private static func linkToTheUnknown(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c) = (stage.a, stage.b, stage.c)
        // 1. Y is on all nodes. C is cut off while A and B store X.
        try await stage.lead(a)
        let y = try await a.create("Y")
        try await stage.everywhere("Y's title", is: "Y") { await $0.memory(y, "title") }
        await stage.isolate(c)
        let x = try await a.create("X")
        try stage.provoked("C lacks X", await c.memory(x, nil, .stale) == .null)
        // 2. C reconnects, and A's messages to B are dropped. A link from Y to X is created, which only C can
        // acknowledge.
        await stage.heal()
        await stage.drop(from: a, to: b)
        try await a.send("POST", "/api/v1/links", ["source_id": .string(y), "target_id": .string(x)]).expect(201)
        let atB = await b.value("/api/v1/links/\(y)", "links", .stale)
        try stage.provoked("B has not heard of the link", atB == [])
        // 3. A is killed, and its messages to B are lost. B and C must have the link, and so must A after its restart.
        try await stage.kill(a)
        await stage.heal()
        let target: @Sendable (CaseNode) async -> JSONValue = {
            await $0.value("/api/v1/links/\(y)", "links").arrayValue?.first?["target_id"] ?? .null
        }
        try await stage.everywhere("the target of Y's link", is: .string(x), target)
        try await stage.start(a)
        try await stage.everywhere("the target of Y's link", is: .string(x), target)
    }

    @Sendable private static func deadOrigin(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, c) = (stage.a, stage.c)
        try await stage.lead(a)
        let (m, n, o) = (try await a.create("M"), try await a.create("N"), try await a.create("O"))
        try await stage.everywhere("all titles", is: ["M", "N", "O"]) { await $0.titles() }
        // 1. A's messages to C are dropped. M is deleted, N archived and O renamed, and only B acknowledges.
        await stage.drop(from: a, to: c)
        try await a.delete(m).expect(200)
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(n)]]).expect(200)
        try await a.update(o, ["title": "O2"]).expect(200)
        try stage.provoked("C has not heard of it", await c.titles(in: CaseNode.namespace, .stale) == ["M", "N", "O"])
        // 2. A is killed before it can send these changes to C, so C must get them from B.
        try await stage.kill(a)
        await stage.heal()
        try await stage.everywhere("all titles without A", is: ["O2"]) { await $0.titles() }
        try await stage.start(a)
        try await stage.everywhere("all titles", is: ["O2"]) { await $0.titles() }
    }

    @Sendable private static func powerLoss(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c) = (stage.a, stage.b, stage.c)
        guard let shims = stage.mneme.options.shims else { throw .unprovoked("the disk shim is not loaded") }
        var dice = Dice(seed: stage.bed.seed, stream: "power")
        var (titles, lost): ([JSONValue], UInt64) = ([], 0)
        for round in 1...3 {
            // 1. C is cut off, so the following writes are on A and B only.
            try await stage.lead(a)
            await stage.isolate(c)
            for number in 1...4 {
                _ = try await a.create("M\(round)\(number)")
                titles.append(.string("M\(round)\(number)"))
            }
            let atC = await c.titles(in: CaseNode.namespace, .stale).arrayValue ?? []
            try stage.provoked("C lacks what was just written", atC.count == titles.count - 4)
            // 2. Both lose power right after acknowledging a fifth write, and lose all unsynced data.
            titles.append(.string("M\(round)5"))
            _ = try await a.create("M\(round)5")
            let loss = try await CaseFailure.harness { () async throws(HarnessError) in
                try await UnsyncedLoss.take(from: [a.place, b.place], stage.mneme, shims, isTotal: true, &dice)
            }
            lost += loss.blocks + loss.names
            for node in [a, b] { try await stage.start(node) }
            await stage.heal()
            // 3. Every acknowledged write must still be there.
            try await stage.everywhere("all titles after blackout \(round)", is: .array(titles)) { await $0.titles() }
        }
        try stage.provoked("the blackouts took something away", lost > 0)
    }
}
