import Foundation
import JSON
import Randomness

/// Removes a running node's data directory, its log or its store, as a cleanup script might.
///
/// The node must exit within seconds, because it would lose what it acknowledges. It is then rebuilt from its peers.
struct RemovedFilesNemesis: Nemesis {
    let name = "removed-files"
    let summary = "a running node's data directory, log or store is removed"
    let holdMilliseconds = 0...0
    private static let exitLimit = Duration.seconds(5)

    func skipReason(in bed: TestBed) async -> String? { needsMneme(bed) ?? needsNodes(3, bed) }

    func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let nodeIndex = await Targets.one(bed, &rng) else { return nil }
        // The removed copy must be the only one that is missing, and its node must have opened it.
        try await mneme.waitUntilAllSettled(within: .seconds(60))
        guard await mneme.members()?.values.allSatisfy({ $0 == "voter" }) == true else { return nil }
        let node = mneme.nodes[nodeIndex]
        let part = rng.pick(["", "/log", "/store"])
        node.allowExit()
        // A node that created a file meanwhile would make the removal fail.
        _ = node.pause()
        defer { _ = node.resume() }
        while node.isRunning, node.systemState != "T", await pause(.milliseconds(5)) {}
        try RunDirectory.remove(mneme.dataDirectory(of: nodeIndex) + part)
        return InjectedFault(nodes: [nodeIndex], detail: ["removed": .string("data" + part)]) {
            () async throws(HarnessError) in
            let began = ContinuousClock.now
            while node.isRunning, .now - began < Self.exitLimit, await pause(.milliseconds(20)) {}
            let time = ContinuousClock.now - began
            let wasRunning = try await node.kill()
            _ = try await mneme.repair(nodeIndex)
            node.disallowExit()
            guard wasRunning else { return ["exit_ms": .integer(time.milliseconds)] }
            throw HarnessError(
                "\(node.name) still ran \(Self.exitLimit) after its data\(part) was removed", isFinding: true)
        }
    }
}
