import ClusterTools
import Foundation
import JSON
import Randomness

/// Kills nodes with SIGKILL and restarts them. The evidence is their new process ids.
public struct KillNemesis: Nemesis {
    public let name = "kill"
    public let summary = "one, some or all nodes are killed with SIGKILL and restarted"
    public init() {}

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodeIndices = await Targets.some(bed, &rng)
        guard !nodeIndices.isEmpty else { return nil }
        let wasServing = await Targets.anyResponds(nodeIndices, bed)
        let before = nodeIndices.map { bed.database.nodes[$0].processID }
        if bed.sabotage != .deadTargets {
            for nodeIndex in nodeIndices { bed.database.nodes[nodeIndex].killWithoutWaiting() }
            for nodeIndex in nodeIndices { try await bed.database.nodes[nodeIndex].kill() }
        }
        return InjectedFault(nodes: nodeIndices) { () async throws(HarnessError) in
            for nodeIndex in nodeIndices { try await bed.database.start(nodeIndex) }
            let after = nodeIndices.map { bed.database.nodes[$0].processID }
            let isNew = zip(before, after).allSatisfy { $0 != nil && $0 != $1 }
            return isNew && wasServing ? ["killed": .array(before.map { .integer(Int64($0 ?? 0)) })] : nil
        }
    }
}

/// Stops one node gracefully, or all nodes in a rolling restart. The evidence is their exit statuses.
public struct StopNemesis: Nemesis {
    public let name = "stop"
    public let summary = "nodes are stopped gracefully one at a time, as in a rolling upgrade"
    public let holdMilliseconds = 0...500
    public init() {}

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let isRolling = rng.chance(1, of: 3)
        let running = Targets.running(bed).shuffled(using: &rng)
        let nodeIndices = isRolling ? running : await Targets.one(bed, &rng).map { [$0] } ?? []
        guard let first = nodeIndices.first else { return nil }
        let wasServing = await Targets.anyResponds(nodeIndices, bed)
        var exits: [JSONValue] = []
        for nodeIndex in nodeIndices.dropFirst() {
            exits.append(try await Self.stop(nodeIndex, bed))
            try await bed.database.start(nodeIndex)
            // As in a real rolling restart, stop the next node only after this one has caught up.
            try await bed.database.waitUntilSettled(running, within: .seconds(30))
        }
        exits.append(try await Self.stop(first, bed))
        let ended = exits
        return InjectedFault(nodes: nodeIndices, detail: ["rolling": .bool(isRolling)]) {
            () async throws(HarnessError) in
            try await bed.database.start(first)
            return wasServing ? ["exits": .array(ended)] : nil
        }
    }

    private static func stop(_ nodeIndex: Int, _ bed: TestBed) async throws(HarnessError) -> JSONValue {
        let exit = try await bed.database.nodes[nodeIndex].stop()
        // etcd exits by re-raising SIGTERM, and a Mneme node that has not started serving also dies of the signal.
        guard exit == .code(0) || exit == .signal(SIGTERM) else {
            throw HarnessError(
                """
                \(bed.database.name(of: nodeIndex)) was asked to stop and exited with \(exit?.description ?? "nothing")
                """,
                isFinding: true)
        }
        return .string(exit?.description ?? "was not running")
    }
}

/// Pauses nodes with SIGSTOP and resumes them. The evidence is that the kernel reports them as stopped.
public struct PauseNemesis: Nemesis {
    public let name = "pause"
    public let summary = "nodes are paused with SIGSTOP and later resumed"
    public let holdMilliseconds = 500...6_000
    public init() {}

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        let nodeIndices = await Targets.some(bed, &rng)
        let wasServing = await Targets.anyResponds(nodeIndices, bed)
        let paused = nodeIndices.filter { bed.database.nodes[$0].pause() }
        guard !paused.isEmpty else { return nil }
        return InjectedFault(nodes: paused) { () async throws(HarnessError) in
            let states = paused.map { bed.database.nodes[$0].systemState }
            for nodeIndex in paused { _ = bed.database.nodes[nodeIndex].resume() }
            return wasServing && states.allSatisfy { $0 == "T" } ? ["state": "T"] : nil
        }
    }
}
