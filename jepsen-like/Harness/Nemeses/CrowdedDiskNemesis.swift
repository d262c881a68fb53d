import Client
import Foundation
import JSON
import ShimState

/// Another program takes all or nearly all that is free on the disks of some nodes, and gives it back later.
///
/// Unlike with `disk-full`, no node may end, and none is restarted afterwards: each has to say that it lacks room, and
/// take writes again by itself. The evidence is that they said so.
public struct CrowdedDiskNemesis: Nemesis {
    static let kind = "crowded-disk"
    public let name = Self.kind
    public let summary = "another program fills the disks of one node, some, or all, for a while"
    public let holdMilliseconds = 1_500...4_000
    private static let limit = Duration.seconds(30)
    public init() {}
    public func problem(in bed: TestBed) async -> String? { needsShims(bed) }

    public func strike(_ bed: TestBed, _ dice: inout Dice) async throws(HarnessError) -> Strike? {
        guard let mneme = bed.mneme, let shims = mneme.options.shims else { return nil }
        // A node that is just starting has given up its spare files, and may refuse to start without any room.
        var serving: [Int] = []
        for place in await Targets.some(bed, &dice) where await mneme.isLow(place) == false { serving.append(place) }
        let places = serving
        guard !places.isEmpty else { return nil }
        let leftBytes: UInt64 = dice.chance(1, of: 2) ? 0 : UInt64.random(in: 0...(2 << 20), using: &dice)
        for place in places { try shims.setCapacity(place, DISK_SHIM_LEFT, bytes: mneme.fileBytes(place) + leftBytes) }
        return Strike(nodes: places, detail: ["left_bytes": .unsigned(leftBytes)]) { () async throws(HarnessError) in
            var lowCount: Int64 = 0
            for place in places {
                if await mneme.isLow(place) == true { lowCount += 1 }
                try shims.setCapacity(place, DISK_SHIM_LEFT, bytes: 0)
            }
            for place in places { try await Self.awaitRoom(place, mneme) }
            return lowCount > 0 ? ["nodes_without_room": .integer(lowCount)] : nil
        }
    }

    private static func awaitRoom(_ place: Int, _ mneme: MnemeDatabase) async throws(HarnessError) {
        let deadline = ContinuousClock.now + limit
        while await mneme.isLow(place) != false {
            guard mneme.nodes[place].isRunning, ContinuousClock.now < deadline else {
                throw HarnessError(
                    "\(mneme.name(of: place)) did not come through a crowded disk:"
                        + NodeLogs.tail(mneme.nodes[place].logPath),
                    isFinding: true)
            }
            guard await pause(.milliseconds(100)) else { return }
        }
    }
}

extension MnemeDatabase {
    /// Whether the node says that it lacks room for new writes; nil when it does not answer.
    fileprivate func isLow(_ place: Int) async -> Bool? {
        let status = await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), place)
        return status.map { $0["storage"]?["low"]?.boolValue ?? false }
    }

    fileprivate func fileBytes(_ place: Int) -> UInt64 { fileSizes(place).reduce(0) { $0 + $1.bytes } }

    func fileSizes(_ place: Int) -> [(path: String, bytes: UInt64)] {
        RunDirectory.files(below: dataDirectory(of: place)).compactMap { path in
            var status = stat()
            return stat(path, &status) == 0 ? (path, UInt64(status.st_size)) : nil
        }
    }
}

extension Shims {
    /// - Parameter bytes: what the node's files may take together; 0 lifts this limit.
    func setCapacity(_ place: Int, _ limit: disk_shim_limit, bytes: UInt64) throws(HarnessError) {
        try RunDirectory.make(diskState(of: place))
        let code = disk_shim_capacity_write(diskState(of: place), limit, bytes)
        guard code == 0 else { throw HarnessError("the disk of node \(place + 1) takes no size: error \(code)") }
    }
}
