import Client
import Foundation
import JSON
import Randomness
import ShimState

/// Simulates another program that temporarily uses all or nearly all free disk space on some nodes.
///
/// Unlike with `disk-full`, no node may exit and none is restarted. Each must report that it is low on space and later
/// accept writes again by itself. The evidence is the number of nodes that reported low space.
public struct CrowdedDiskNemesis: Nemesis {
    static let kind = "crowded-disk"
    public let name = Self.kind
    public let summary = "another program temporarily fills the disks of one, some or all nodes"
    public let holdMilliseconds = 1_500...4_000
    private static let limit = Duration.seconds(30)
    public init() {}
    public func skipReason(in bed: TestBed) async -> String? { needsShims(bed) }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let shims = mneme.options.shims else { return nil }
        // Target only nodes that are serving. A starting node has released its spare files and may refuse to start on a
        // full disk.
        var serving: [Int] = []
        for nodeIndex in await Targets.some(bed, &rng) where await mneme.isLowOnSpace(nodeIndex) == false {
            serving.append(nodeIndex)
        }
        let nodeIndices = serving
        guard !nodeIndices.isEmpty else { return nil }
        let leftBytes: UInt64 = rng.chance(1, of: 2) ? 0 : UInt64.random(in: 0...(2 << 20), using: &rng)
        for nodeIndex in nodeIndices {
            try shims.setCapacity(nodeIndex, DISK_SHIM_LEFT, bytes: mneme.fileBytes(nodeIndex) + leftBytes)
        }
        return InjectedFault(nodes: nodeIndices, detail: ["left_bytes": .unsigned(leftBytes)]) {
            () async throws(HarnessError) in
            var lowCount: Int64 = 0
            for nodeIndex in nodeIndices {
                if await mneme.isLowOnSpace(nodeIndex) == true { lowCount += 1 }
                try shims.setCapacity(nodeIndex, DISK_SHIM_LEFT, bytes: 0)
            }
            for nodeIndex in nodeIndices { try await Self.waitForFreeSpace(nodeIndex, mneme) }
            return lowCount > 0 ? ["nodes_without_room": .integer(lowCount)] : nil
        }
    }

    private static func waitForFreeSpace(_ nodeIndex: Int, _ mneme: MnemeDatabase) async throws(HarnessError) {
        let deadline = ContinuousClock.now + limit
        while await mneme.isLowOnSpace(nodeIndex) != false {
            guard mneme.nodes[nodeIndex].isRunning, ContinuousClock.now < deadline else {
                throw HarnessError(
                    "\(mneme.name(of: nodeIndex)) did not recover after its disk was temporarily full:"
                        + NodeLogs.tail(mneme.nodes[nodeIndex].logPath),
                    isFinding: true)
            }
            guard await pause(.milliseconds(100)) else { return }
        }
    }
}

extension MnemeDatabase {
    /// Returns whether the node reports too little disk space for new writes, or nil if it does not respond.
    fileprivate func isLowOnSpace(_ nodeIndex: Int) async -> Bool? {
        let status = await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), nodeIndex)
        return status.map { $0["storage"]?["low"]?.boolValue ?? false }
    }

    fileprivate func fileBytes(_ nodeIndex: Int) -> UInt64 { fileSizes(nodeIndex).reduce(0) { $0 + $1.bytes } }

    func fileSizes(_ nodeIndex: Int) -> [(path: String, bytes: UInt64)] {
        RunDirectory.files(below: dataDirectory(of: nodeIndex)).compactMap { path in
            var status = stat()
            return stat(path, &status) == 0 ? (path, UInt64(status.st_size)) : nil
        }
    }
}

extension Shims {
    /// - Parameter bytes: The maximum total size of the node's files. 0 removes this limit.
    func setCapacity(_ nodeIndex: Int, _ limit: disk_shim_limit, bytes: UInt64) throws(HarnessError) {
        try RunDirectory.make(diskState(of: nodeIndex))
        let code = disk_shim_capacity_write(diskState(of: nodeIndex), limit, bytes)
        guard code == 0 else {
            throw HarnessError("cannot set the disk capacity of node \(nodeIndex + 1): error \(code)")
        }
    }
}
