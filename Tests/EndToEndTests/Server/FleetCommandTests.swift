import Foundation
import Posix
import TestSupport
import Testing

/// Runs the commands of docs/operations/fleet.md against real nodes.
@Suite(.serialized) struct FleetCommandTests {
    @Test func `fleet up resumes its fleet, whose subtrees can be placed, moved and backed up`() async throws {
        try await ProcessFixture.run { fixture in
            let free = try LoopbackPorts.free(20).first { port in
                [0, 1, 2, 100, 101, 102].allSatisfy { LoopbackPorts.isFree(port + $0) }
            }
            let base = try #require(free)
            let at = { (shard: Int) in "--endpoints 127.0.0.1:\(base + shard - 1)" }
            func withFleet(shards: Int, _ body: () async throws -> Void) async throws {
                let up = try fixture.mneme(
                    "fleet up --shards \(shards) --base-port \(base) -- \(ProcessFixture.smallLog)")
                try await waitUntil("the fleet is up") {
                    try #require(up.child.exit == nil, "\(up.text)")
                    return up.text.contains("Ctrl-C stops")
                }
                try await body()
                up.child.send(SIGTERM)
                #expect(await up.ended() == .code(0))
            }
            try await withFleet(shards: 2) {
                try await fixture.expect(0, "fleet place org/eu --shard s2 \(at(2))", says: "done: move 1")
                try await fixture.expect(0, "fleet place org/eu --shard s2 \(at(1))", says: "nothing to move")
                try await fixture.expect(0, "store -n org/eu/sales -T Berlin -c opens \(at(1))")
            }
            try await fixture.expect(1, "fleet up --shards 1 --base-port \(base)", says: "use --shards 2")
            try await withFleet(shards: 3) {
                try await fixture.expect(
                    0, "fleet move org/eu --to s3 --dry-run \(at(1))", says: "s2 to s3: 1 memories")
                try await fixture.expect(0, "fleet move org/eu --to s3 \(at(3))", says: "done: move 2")
                try await fixture.expect(1, "fleet abort \(at(2))", says: "no move is running")
                try await fixture.expect(0, "fleet status --check \(at(1))", says: "org/eu/**  all      s3")
                try await fixture.expect(
                    0, "fleet backup saved \(at(2))", says: "0 memories at epoch 2", "1 memories at epoch 2")
                #expect(try fixture.names(in: "saved") == [".gitignore", "fleet.json", "s1.tar", "s2.tar", "s3.tar"])
                // The backup has released its hold.
                try await fixture.expect(0, "fleet place org/us --shard s2 \(at(1))")
            }
        }
    }

    @Test func `a cluster becomes the first shard with its data, and a lost shard is restored`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            let second = try await fixture.startNode(2)
            let root = "--endpoints \(fixture.http(1))"
            try await fixture.expect(0, "store -n org/eu -T Berlin -c opens \(root)")
            try await fixture.expect(1, "fleet add eu \(fixture.http(3)) \(root)", says: "nothing was changed")
            try await fixture.expect(1, "fleet add eu \(fixture.http(1)) \(root)", says: "only an empty one")
            try await fixture.expect(1, "fleet status \(root)", says: "in no fleet")
            try await fixture.expect(0, "fleet add eu \(fixture.http(2)) \(root)", says: "now s1", "eu is in the fleet")
            try await fixture.expect(0, "fleet move org/eu --to eu \(root)")
            try await fixture.expect(0, "fleet backup saved \(root)")
            try await fixture.expect(1, "backup one.tar \(root)", says: "--shard s1")

            second.child.send(SIGKILL)
            _ = await second.ended()
            try await fixture.expect(1, "fleet status --check \(root)", says: "no node of eu responds")
            try await fixture.expect(1, "fleet backup partial \(root)", says: "shard eu could not be saved")
            #expect(try !fixture.names().contains("partial"))

            // At the former address, the restored copy must not pass for the shard.
            try FileManager.default.removeItem(atPath: fixture.path + "/n2")
            try await fixture.expect(0, "restore --from saved/eu.tar --data-dir n2 \(ProcessFixture.smallLog)")
            try await fixture.startNode(2)
            for command in ["fleet status --check", "fleet backup outdated", "doctor"] {
                let node = command == "doctor" ? "--endpoints \(fixture.http(2))" : root
                try await fixture.expect(1, "\(command) \(node)", says: "fleet replace eu")
            }
            try await fixture.expect(0, "fleet replace eu \(fixture.http(2)) \(root)")
            try await fixture.expect(0, "list -n org/eu \(root)", says: "Berlin")
            try await fixture.expect(1, "fleet remove eu \(root)", says: "owns org/eu/**")
        }
    }
}
