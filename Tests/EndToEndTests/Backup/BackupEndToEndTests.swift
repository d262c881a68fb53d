import Client
import ClusterTools
import Drills
import Foundation
import JSON
import Synchronization
import TestSupport
import Testing

/// Backups of real nodes, restored into real nodes.
@Suite(.serialized) struct BackupEndToEndTests {
    private final class Ledger: Sendable {
        let written = Mutex<[AcknowledgedMemory]>([])
        var all: [AcknowledgedMemory] { written.withLock { $0 } }
    }

    @Test func `a follower's backup under load restores to three nodes with every acknowledged write`() async throws {
        try await ProcessFixture.run { fixture in
            let ledger = Ledger()
            var (before, index) = ([AcknowledgedMemory](), UInt64(0))
            try await RealCluster.run(nodes: 3, serveArguments: Storage.shortLog) { real in
                let leader = try await real.leader()
                let follower = (leader + 1) % 3
                let writers = (0..<4).map { writer in
                    Task {
                        for number in 0... {
                            let memory = try await real.store("memory \(writer) \(number)", through: leader)
                            ledger.written.withLock { $0.append(memory) }
                            try Task.checkCancellation()
                        }
                    }
                }
                defer { for writer in writers { writer.cancel() } }
                try await waitUntil("some memories are written") { ledger.all.count >= 40 }
                // The follower lags when the backup is requested, so the backup is complete only if it waits on a read
                // barrier.
                real.cluster.child(follower)?.send(SIGSTOP)
                let count = ledger.all.count
                try await waitUntil("the follower has missed some writes") { ledger.all.count >= count + 40 }
                before = ledger.all
                real.cluster.child(follower)?.send(SIGCONT)
                let output = try await fixture.expect(
                    0, "backup 'my backup.tar' --json --endpoints \(real.client.endpoints[follower])")
                index = UInt64(try #require(try JSONValue.parse(output)["index"]?.integerValue))
                try await waitUntil("more writes are acknowledged") { ledger.all.count > before.count + 8 }
            }
            try await fixture.expect(0, "backup verify 'my backup.tar'", says: "is valid", "at index \(index)")
            #expect(try fixture.names() == ["my backup.tar"])

            let peers = (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
            for node in 1...3 {
                try await fixture.expect(
                    0,
                    "restore --from 'my backup.tar' --data-dir n\(node) --node-id \(node) \(peers) "
                        + ProcessFixture.smallLog
                )
                try await fixture.startNode(node)
            }
            try await fixture.store(through: 2)
            let endpoints = (1...3).flatMap { fixture.client($0).endpoints }
            let later = (0..<4).flatMap { writer in (0...ledger.all.count).map { "memory \(writer) \($0)" } }
            let report = await ClusterVerifier(endpoints).verify(
                acknowledged: before, unacknowledgedTitles: Set(later + ["title"]).subtracting(before.map(\.title)))
            #expect(report.passed, "\(report.list())")
        }
    }

    @Test func `a backup right after small writes succeeds at the first try and contains them`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            try await fixture.store(through: 1)
            let client = fixture.client(1)
            for number in 0..<5 {
                let request = ClientRequest(
                    method: "PUT", target: "/cluster/v1/registers/r\(number)", body: Array("\"text \(number)\"".utf8))
                let written = try await client.sendOnce(request, to: 0, timeoutMilliseconds: 20_000).response
                try #require(written.status == 200, "\(written.bodyText)")
            }
            let backup = try await client.fetched("/cluster/v1/backup")
            try #require(backup.status == 200, "\(backup.bodyText)")
            let holdsLast = String(decoding: backup.bodyBytes, as: UTF8.self).contains("text 4")
            #expect(holdsLast)
        }
    }

    @Test func `a backup needs an admin key, and the restored cluster keeps its keys and signers`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            let old = "--endpoints \(fixture.http(1))"
            try await fixture.expect(0, "keys create --agent ada --may admin --gradually \(old) > admin.key")
            let admin = "--api-key $(cat admin.key)"
            try await fixture.expect(0, "keys create --agent bob --may read \(old) \(admin) > reader.key")
            try await fixture.expect(0, "signers add ada.pem --generate \(old) \(admin) > ada.pub")
            try await fixture.expect(0, "store -T Day -c Tuesday --sign ada.pem \(old) \(admin)")
            // Until keys are required, a caller without a key may do nearly everything, but may not take a backup.
            try await fixture.expect(1, "backup b.tar \(old)", says: "needs a key with the admin permission")
            try await fixture.expect(
                1, "backup b.tar \(old) --api-key $(cat reader.key)", says: "needs a key with the admin permission")
            try await fixture.expect(0, "keys require \(old) \(admin)")

            let restore = "restore --from - --data-dir n2 --advertise \(fixture.raft(2)) \(ProcessFixture.smallLog)"
            try await fixture.expect(
                0,
                "backup - \(old) \(admin) | \"$0\" \(restore)",
                before: "", says: "saved to standard output", "has 1 memories")
            try await fixture.startNode(2)
            try await fixture.expect(1, "list --endpoints \(fixture.http(2))", says: "API key")
            try await fixture.expect(0, "list --endpoints \(fixture.http(2)) --api-key $(cat reader.key)", says: "Day")
            try await fixture.expect(0, "signers list --endpoints \(fixture.http(2)) \(admin)", says: "ada")

            // A joining node receives the restored data, although no log contains it.
            try fixture.serve(
                3, "--join \(fixture.http(2)) --raft-port \(fixture.raftPort(3))",
                before: "MNEME_API_KEY=$(cat admin.key) exec")
            try await waitUntil("the new node has the memory") {
                let listed = try fixture.mneme("list --consistency stale --endpoints \(fixture.http(3)) \(admin)")
                return await listed.ended() == .code(0) && listed.text.contains("Day")
            }
        }
    }

    @Test func `tar can read a backup, and a damaged or truncated one is rejected and leaves no files`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            try await fixture.store(through: 1)
            let node = "--endpoints \(fixture.http(1))"
            let output = try await fixture.expect(0, "backup b.tar \(node)", says: "1 memories")
            #expect(!output.contains("\u{1b}") && !output.contains("\r"))
            let mode = try FileManager.default.attributesOfItem(atPath: fixture.path + "/b.tar")[.posixPermissions]
            #expect((mode as? NSNumber)?.intValue == 0o600)
            try await fixture.expect(1, "backup b.tar \(node)", says: "--force")
            try await fixture.expect(0, "backup b.tar --force \(node)")
            try fixture.makeDirectory("unpacked")
            try await fixture.expect(
                0, "--version", before: "cd unpacked && tar xf ../b.tar && sha256sum -c SHA256SUMS &&",
                says: "state.db: OK")

            let whole = try fixture.bytes("b.tar")
            var flipped = whole
            flipped[whole.count / 2] ^= 4
            let cases: [([UInt8], String)] = [
                (flipped, "is damaged"), (Array(whole.dropLast()), "is truncated"), ([], "is empty"),
            ]
            for (bytes, words) in cases {
                try fixture.write(bytes, to: "bad.tar")
                try await fixture.expect(1, "backup verify bad.tar --json", says: words, "\"sound\":false")
                try await fixture.expect(1, "restore --from bad.tar --data-dir new", says: "bad.tar \(words)")
            }
            #expect(try fixture.names() == ["b.tar", "bad.tar", "n1", "unpacked"])
        }
    }

    /// A link to itself stands for a missing permission, which root would ignore.
    @Test(arguments: ["old", "old/log"])
    func `a source that cannot be reached is not reported as missing`(source: String) async throws {
        try await ProcessFixture.run { fixture in
            try fixture.makeDirectory("old")
            try await fixture.expect(
                1, "restore --from \(source) --data-dir new", before: "ln -s log old/log &&",
                says: "cannot read old/log: too many levels")
            #expect(try fixture.names() == ["old"])
        }
    }

    @Test func `a backup with valid checksums is rejected if a table digest does not match`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            try await fixture.store(through: 1)
            let output = try JSONValue.parse(
                await fixture.expect(0, "backup b.tar --json --endpoints \(fixture.http(1))"))
            let digest = try #require(
                output["tables"]?.arrayValue?.first { $0["table"] == "memories" }?["digest"]?.stringValue)
            let forge = """
                sum() { tar xOf "$1" manifest.json | sha256sum | cut -c1-64; }; export LC_ALL=C
                sed s/\(digest)/\(String(digest.reversed()))/ b.tar > c.tar && sed -i s/$(sum b.tar)/$(sum c.tar)/ c.tar &&
                """
            try await fixture.expect(
                1, "backup verify c.tar", before: forge, says: "table 'memories' differs from the source node's table")
        }
    }

    @Test func `a node failure or Ctrl-C during a backup leaves no file, and the next node is tried`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            try await fixture.expect(0, "backup b.tar --endpoints \(fixture.http(1))")
            let (whole, status) = (try fixture.bytes("b.tar"), try await fixture.client(1).status(of: 0).document)
            var flipped = whole
            flipped[whole.count / 2] ^= 1
            func canned(_ name: String, _ bytes: [UInt8], hangs: Bool = false) throws -> StubNode {
                try StubNode(
                    path: "\(fixture.path)/\(name)", status: status, backup: bytes, declaredBytes: whole.count,
                    hangs: hangs)
            }
            let half = Array(whole[..<(whole.count / 2)])
            let (dying, lying, silent) = try (canned("d", half), canned("l", flipped), canned("s", half, hangs: true))
            defer { for node in [dying, lying, silent] { node.stop() } }
            try fixture.makeDirectory("out")

            try await fixture.expect(
                1, "backup out --endpoints \(dying.endpoint),\(lying.endpoint)", says: "the connection closed",
                "is damaged")
            try await fixture.expect(
                1, "backup out --timeout 2 --endpoints \(silent.endpoint)", says: "sent nothing for 2 s")
            try await fixture.expect(1, "backup b.tar --force --endpoints \(dying.endpoint)")
            #expect(try fixture.bytes("b.tar") == whole)
            let stopped = try fixture.mneme("backup out --endpoints \(silent.endpoint)")
            try await waitUntil("half is written") {
                try fixture.names(in: "out").contains { try fixture.bytes("out/\($0)").count == half.count }
            }
            stopped.child.send(SIGINT)
            #expect(await stopped.ended() == .code(130))
            #expect(try fixture.names(in: "out") == [])

            try await fixture.expect(
                0, "backup out --endpoints \(dying.endpoint),\(fixture.http(1))", says: "trying the next node")
            try await fixture.expect(0, "backup verify out/mneme-*Z-mneme.tar")
            try await waitUntil("the node has removed its copy") {
                try fixture.names(in: "n1/store") == ["CURRENT", "generation-1"]
            }
        }
    }

    @Test(.enabled(if: SmallDisk.isPossible, SmallDisk.reason))
    func `a full disk on the client or the node is reported and leaves no backup file`() async throws {
        try await ProcessFixture.run { fixture in
            let (own, target) = (try SmallDisk.mountBlocking(mebibytes: 100), try SmallDisk.mountBlocking(mebibytes: 1))
            defer { for disk in [own, target] { #expect(throws: Never.self) { try disk.remove() } } }
            try FileManager.default.createSymbolicLink(atPath: fixture.path + "/n1", withDestinationPath: own.path)
            let node = try await fixture.startNode(1)
            try await fixture.client(1).writeLarge(0..<30)
            let from = "--endpoints \(fixture.http(1))"
            try await fixture.expect(
                1, "backup \(target.path) \(from)", says: "the disk of \(target.path) has only 1.0 MiB free")
            #expect(try FileManager.default.contentsOfDirectory(atPath: target.path) == [])
            try await fixture.expect(
                1, "backup b.tar \(from)", before: "ulimit -f 1000; exec", says: "cannot write b.tar")
            try own.fill()
            try await fixture.expect(1, "backup b.tar --timeout 2 \(from)", says: "no node provided a backup")
            #expect(try fixture.names() == ["n1"] && node.child.exit == nil)
        }
    }
}
