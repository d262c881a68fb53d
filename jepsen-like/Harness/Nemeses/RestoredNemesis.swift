import Foundation
import JSON
import Randomness

/// Simulates an operator error: a node's data directory is restored from an older copy and the node is started.
///
/// The other nodes have seen the node's later state, so it must exit and explain what to do. It is then rebuilt from
/// its peers. In half of the cases the node would complete a majority that lacks the latest writes:
///  1. f of the 2f + 1 nodes are cut off. The other f + 1, including the target, keep acknowledging writes.
///  2. The target's f companions are killed, the target is restored, and the f lagging nodes are reconnected.
///
/// Another node is restored only after the first has recovered.
public struct RestoredNemesis: Nemesis {
    public let name = "restored"
    public let summary =
        "one node's data directory is restored from an older copy, sometimes while other nodes are down"
    public let holdMilliseconds = 1_000...4_000
    private static let exitTimeout = Duration.seconds(30)
    /// The exit code of a node that must not be restarted.
    private static let expectedExitCode: Int32 = 78
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? { needsMneme(bed) ?? needsNodes(3, bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, Targets.running(bed).count == mneme.nodes.count,
            let nodeIndex = await Targets.one(bed, &rng)
        else { return nil }
        let directory = mneme.dataDirectory(of: nodeIndex)
        let copy = directory + ".copy"
        _ = try await mneme.nodes[nodeIndex].stop()
        try Self.replace(copy, by: directory)
        try await mneme.start(nodeIndex)
        // A peer can recognize the copy as outdated only if it has seen this restart. The pause lets the peers persist
        // that.
        try await mneme.waitUntilSettled(Array(mneme.nodes.indices), within: .seconds(60))
        await pause(.milliseconds(300))
        // This variant needs an odd node count, because half of an even count is not a quorum.
        let isNeeded = mneme.proxy != nil && mneme.nodes.count % 2 == 1 && rng.chance(1, of: 2)
        let others = mneme.nodes.indices.filter { $0 != nodeIndex }.shuffled(using: &rng)
        let (behind, down) = isNeeded ? (others.prefix(others.count / 2), others.dropFirst(others.count / 2)) : ([], [])
        let links = Link.around(Array(behind), of: mneme.nodes.count)
        await mneme.proxy?.set(links, LinkRule(cut: .drop))
        let detail: JSONValue = ["down_meanwhile": .array(down.map { .string(mneme.name(of: $0)) })]
        return InjectedFault(nodes: [nodeIndex], detail: detail) { () async throws(HarnessError) in
            for node in [nodeIndex] + down { try await mneme.nodes[node].kill() }
            try Self.replace(directory, by: copy)
            await mneme.proxy?.set(links, .open)
            try await mneme.start(nodeIndex)
            mneme.nodes[nodeIndex].allowExit()
            try await Self.awaitRefusal(of: nodeIndex, mneme)
            for node in down { try await mneme.start(node) }
            try await mneme.waitUntilSettled(mneme.nodes.indices.filter { $0 != nodeIndex }, within: .seconds(60))
            _ = try await mneme.repair(nodeIndex)
            try Self.remove(copy)
            return ["refused": true, "others_down": .integer(Int64(down.count))]
        }
    }

    private static func awaitRefusal(of nodeIndex: Int, _ mneme: MnemeDatabase) async throws(HarnessError) {
        let deadline = ContinuousClock.now + exitTimeout
        while mneme.nodes[nodeIndex].isRunning {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                throw HarnessError(
                    "\(mneme.name(of: nodeIndex)) keeps running on an older copy of its directory", isFinding: true)
            }
        }
        let log = FileManager.default.contents(atPath: mneme.nodes[nodeIndex].logPath) ?? Data()
        let exit = mneme.nodes[nodeIndex].exit
        guard exit == .code(expectedExitCode), String(decoding: log, as: UTF8.self).contains("older copy") else {
            throw HarnessError(
                """
                \(mneme.name(of: nodeIndex)) exited with \(exit?.description ?? "nothing") on an older copy of its \
                directory, and logged:
                """
                    + NodeLogs.tail(mneme.nodes[nodeIndex].logPath), isFinding: true)
        }
    }

    private static func replace(_ target: String, by source: String) throws(HarnessError) {
        try remove(target)
        do { try FileManager.default.copyItem(atPath: source, toPath: target) } catch {
            throw HarnessError("cannot copy \(source) to \(target): \(error)")
        }
    }

    private static func remove(_ path: String) throws(HarnessError) {
        guard FileManager.default.fileExists(atPath: path) else { return }
        do { try FileManager.default.removeItem(atPath: path) } catch {
            throw HarnessError("cannot remove \(path): \(error)")
        }
    }
}
