import Client
import ClusterTools
import Foundation
import Testing

/// A node that lacks room names that as the cause, and only where it is one.
@Suite(.serialized) struct WantOfRoomTests {
    @Test func `a limit on the size of files is named`() async throws {
        try await Yard.run { yard in
            // The first stops the database, and the second the log.
            for (node, blocks) in [40, 4_000].enumerated() {
                let process = try yard.serve(node, before: "ulimit -f \(blocks); exec")
                #expect(await process.ended() == .code(1))
                #expect(process.text.contains("ulimit -f"), "\(process.text)")
            }
        }
    }

    @Test(.enabled(if: SmallDisk.isPossible, SmallDisk.reason))
    func `a read that waits for a follower without room says so`() async throws {
        try await SmallDisk.withCluster(mebibytes: 80) { real, disks in
            let leader = try await real.leader()
            let low = (leader + 1) % 3
            try await real.client.writeLarge(0..<1, to: low)
            try disks[low].resize(mebibytes: 18)
            try await Storage.until("it is low") {
                try await real.client.storage(of: low)["problems"]?.text.contains("nearly full") == true
            }
            try await real.client.writeLarge(1..<3, to: leader)
            let read = ClientRequest(method: "GET", target: "/api/v1/memories")
            let text = try await real.client.sendOnce(read, to: low, timeoutMilliseconds: 20_000).response.bodyText
            #expect(text.contains("its disk is nearly full"), "\(text)")
        }
    }

    @Test(.enabled(if: SmallDisk.isPossible, SmallDisk.reason))
    func `a cluster of one does not ask for the room of a snapshot`() async throws {
        try await SmallDisk.with(mebibytes: 14) { disk, outputs in
            let node = try await SingleNode.start(data: disk.path, output: outputs + "/node.log", [])
            await node.stop()
            let text = try Storage.text(node.output)
            #expect(text.contains("snapshots 0 of 0 MiB") && !text.contains("second copy"), "\(text)")
        }
    }
}
