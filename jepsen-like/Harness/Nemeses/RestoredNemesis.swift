import Foundation
import JSON

/// An operator's mistake: the directory of a node is put back from an older copy of itself, and the node started.
///
/// The others have met it since, so it has to end by itself and say what to do; then it is rebuilt from them. In every
/// second case it would be needed for a majority that never heard of the last writes:
///  1. f of 2f + 1 nodes are cut off; the other f + 1, the node among them, go on and acknowledge.
///  2. Those f others end, the node is put back, and the f that fell behind are heard again.
///
/// A second node is put back only after the first has recovered.
public struct RestoredNemesis: Nemesis {
    public let name = "restored"
    public let summary = "the directory of one node is put back from an older copy, perhaps while others are down"
    public let holdMilliseconds = 1_000...4_000
    private static let endLimit = Duration.seconds(30)
    /// Of a node that must not be started again.
    private static let endCode: Int32 = 78
    public init() {}

    public func problem(in bed: TestBed) async -> String? { needsMneme(bed) ?? needsNodes(3, bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, Targets.running(bed).count == mneme.nodes.count,
            let place = await Targets.one(bed, &dice)
        else { return nil }
        let directory = mneme.dataDirectory(of: place)
        let copy = directory + ".copy"
        _ = try await mneme.nodes[place].stop()
        try Self.replace(copy, by: directory)
        try await mneme.start(place)
        // Whoever has not heard of this start could not know the copy; what was heard is on disk a moment later.
        try await mneme.settled(Array(mneme.nodes.indices), within: .seconds(60))
        await pause(.milliseconds(300))
        // For an even number of nodes, half of them are none that could go on.
        let isNeeded = mneme.proxy != nil && mneme.nodes.count % 2 == 1 && dice.chance(1, of: 2)
        let others = mneme.nodes.indices.filter { $0 != place }.shuffled(using: &dice)
        let (behind, down) = isNeeded ? (others.prefix(others.count / 2), others.dropFirst(others.count / 2)) : ([], [])
        let links = Link.around(Array(behind), of: mneme.nodes.count)
        await mneme.proxy?.set(links, LinkRule(cut: .drop))
        let detail: JSONValue = ["down_meanwhile": .array(down.map { .string(mneme.name(of: $0)) })]
        return Strike(nodes: [place], detail: detail) { () async throws(HarnessError) in
            for node in [place] + down { try await mneme.nodes[node].kill() }
            try Self.replace(directory, by: copy)
            await mneme.proxy?.set(links, .open)
            try await mneme.start(place)
            mneme.nodes[place].expectItsEnd()
            try await Self.awaitRefusal(of: place, mneme)
            for node in down { try await mneme.start(node) }
            try await mneme.settled(mneme.nodes.indices.filter { $0 != place }, within: .seconds(60))
            _ = try await mneme.repair(place)
            try Self.remove(copy)
            return ["refused": true, "others_down": .integer(Int64(down.count))]
        }
    }

    private static func awaitRefusal(of place: Int, _ mneme: MnemeDatabase) async throws(HarnessError) {
        let deadline = ContinuousClock.now + endLimit
        while mneme.nodes[place].isRunning {
            guard ContinuousClock.now < deadline, await pause(.milliseconds(50)) else {
                throw HarnessError(
                    "\(mneme.name(of: place)) goes on with an older copy of its directory", isFinding: true)
            }
        }
        let log = FileManager.default.contents(atPath: mneme.nodes[place].logPath) ?? Data()
        let exit = mneme.nodes[place].exit
        guard exit == .code(endCode), String(decoding: log, as: UTF8.self).contains("older copy") else {
            throw HarnessError(
                "\(mneme.name(of: place)) ended on an older copy with \(exit?.description ?? "nothing"), and these words:"
                    + NodeLogs.tail(mneme.nodes[place].logPath), isFinding: true)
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
