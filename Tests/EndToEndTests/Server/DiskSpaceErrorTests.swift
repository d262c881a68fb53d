import Client
import ClusterTools
import Foundation
import TestSupport
import Testing

/// A node reports a lack of disk space when, and only when, that is the cause.
@Suite(.serialized) struct DiskSpaceErrorTests {
    @Test func `a file size limit is reported as the cause`() async throws {
        try await ProcessFixture.run { fixture in
            // The first limit is hit by the database and the second by the log.
            for (node, blocks) in [40, 4_000].enumerated() {
                let process = try fixture.serve(node, before: "ulimit -f \(blocks); exec")
                #expect(await process.ended() == .code(1))
                #expect(process.text.contains("ulimit -f"), "\(process.text)")
            }
        }
    }

    @Test(.enabled(if: SmallDisk.isPossible, SmallDisk.reason))
    func `a read on a follower that is low on disk space reports that as the cause`() async throws {
        try await SmallDisk.withCluster(mebibytes: 80) { real, disks in
            let leader = try await real.leader()
            let low = (leader + 1) % 3
            try await real.client.writeLarge(0..<1, to: low)
            try disks[low].resize(mebibytes: 15)
            try await waitUntil("the follower is low on disk space", within: .seconds(60)) {
                try await real.client.storage(of: low)["problems"]?.text.contains("nearly full") == true
            }
            // The status also reports a shortage of the reserve, at which the log still accepts entries.
            try await waitUntil("its log is short of space", within: .seconds(60)) {
                try String(contentsOfFile: real.cluster.layout.members[low].logPath, encoding: .utf8)
                    .contains("too little free space for new writes")
            }
            try await real.client.writeLarge(1..<3, to: leader)
            let read = ClientRequest(method: "GET", target: "/api/v1/memories")
            let text = try await real.client.sendOnce(read, to: low, timeoutMilliseconds: 20_000).response.bodyText
            #expect(text.contains("its disk is nearly full"), "\(text)")
        }
    }

    @Test(.enabled(if: SmallDisk.isPossible, SmallDisk.reason))
    func `a single-node cluster does not require space for a snapshot`() async throws {
        try await SmallDisk.with(mebibytes: 14) { disk, outputs in
            let node = try await SingleNode.start(data: disk.path, output: outputs + "/node.log", [])
            await node.stop()
            let text = node.process.text
            #expect(text.contains("snapshots 0 of 0 MiB") && !text.contains("second copy"), "\(text)")
        }
    }
}
