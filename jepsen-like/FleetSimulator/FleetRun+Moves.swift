// The administrator who moves subtrees, and the checks of who owns them.

import JSON
import Operations

extension FleetRun {
    private static let patterns = ["east", "east", "east/a", "west", "west/b"]
    /// The phases in which an abort is sent. Nil stands for the moment when the root has begun the move.
    private static let abortedPhases: [LocalMove.Phase?] = [
        nil, .copying, .staging, .frozen, .sealed, .sealed, .released,
    ]

    /// Moves subtrees while the actions run. Then it ends the faults, and checks how the moves have ended.
    func whileSubtreesMove(_ actions: [Faults.Action]) async {
        faults.state.withLock { $0.movePercent = scheduler.pick([20, 40]) }
        await withTaskGroup { group in
            for action in actions { group.addTask(operation: action) }
            while isWorking { await moveSubtree() }
            faults.end()
        }
        await checkLastMove()
        for promise in FleetPromise.allCases {
            if let text = owners.violations[promise] { violate(promise, text) }
        }
        report.finishedMoves = owners.finishedMoves.count
        if let move = report.abortedMoves.intersection(owners.finishedMoves).min() {
            violate(.owner, "move \(move) has changed a map, although its abort was confirmed")
        }
    }

    private func moveSubtree() async {
        await scheduler.wait(upTo: 200)
        let move: JSONValue = [
            "pattern": .string(scheduler.pick(Self.patterns)), "to": .string(scheduler.pick(Self.shardNames)),
        ]
        let begun = await send("POST", "/fleet/v1/moves", move)
        guard let number = begun.json["number"]?.integerValue.map(UInt64.init), scheduler.chance(percent: 40)
        else { return }
        if let phase = scheduler.pick(Self.abortedPhases) {
            let deadline = scheduler.milliseconds + 3_000
            while scheduler.milliseconds < deadline,
                !states.contains(where: { $0.move?.phase == phase && $0.move?.number == number })
            {
                await scheduler.wait(upTo: 8)
            }
        }
        faults.state.withLock { $0.stallsMoves = scheduler.chance(percent: 70) }
        var status = 503
        for _ in 0..<3 where status == 503 { status = await send("DELETE", "/fleet/v1/moves/\(number)").status }
        faults.state.withLock { $0.stallsMoves = false }
        guard status == 200 else { return }
        report.abortedMoves.insert(number)
        // The next move would end whatever a late command has begun again.
        await scheduler.wait(upTo: 1_000)
    }

    /// Waits for the last move to end, and for every shard to have the same map and no hidden rows.
    private func checkLastMove() async {
        // Late messages may still be under way.
        let quiet = scheduler.milliseconds + 8_000
        while hasTime {
            await scheduler.wait(upTo: 1_000)
            let states = states
            guard scheduler.milliseconds > quiet, states.allSatisfy({ $0.move == nil && $0.map == states[0].map }),
                shards[0].read({ reader throws(StoreError) in try reader.runningMove() }) == nil
            else { continue }
            for (shard, state) in zip(shards, states) {
                guard let stray = shard.memories().first(where: { !state.owns($0.namespace) }) else { continue }
                violate(.owner, "\(shard.name) still has a memory of \(stray.namespace)")
            }
            return
        }
        let texts = states.map { "\($0), \($0.move.map { "\($0)" } ?? "idle")" }
        violate(.owner, "the last move does not end: \(texts.joined(separator: "; "))")
    }
}
