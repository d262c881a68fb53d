import Posix
import Testing

/// A server whose files are removed while it runs.
@Suite(.timeLimit(.minutes(3))) struct RemovedFilesTests {
    @Test(arguments: [
        "rm -r n1", "rm -r n1/log", "rm -r n1/store", "rm n1/log/wal-*", "rm n1/store/*/state.db",
        "cp -a n1 copy; mv n1 old; mv copy n1", "rm n1/log/meta", "cp n1/log/wal-* copy; mv copy n1/log/wal-*",
        "truncate -s 0 n1/log/wal-*",
    ])
    func `a node exits and names what is gone`(removal: String) async throws {
        try await ProcessFixture.run { fixture in
            let node = try fixture.serve(1)
            try await fixture.store(through: 1)
            // The node looks into the database's folder only after a write, which may find that it has exited.
            let write = "mneme store -T late -c text --timeout 2 || true"
            try await ShellScript.run("\(removal)\nMNEME_ENDPOINTS=\(fixture.http(1)) \(write)", in: fixture.path)
            let result = await node.result(seconds: 15)
            #expect(result.exit == .code(78), "\(result.text)")
            #expect(result.text.contains(/n1.* was removed or replaced/))
        }
    }

    @Test func `a node with linked directories serves until their target is removed`() async throws {
        try await ProcessFixture.run { fixture in
            let links = "mkdir data logs rows; ln -s data n1; ln -s ../logs data/log; ln -s ../rows data/store"
            let node = try fixture.serve(1, before: links + "; exec")
            try await fixture.store(through: 1)
            try #require(await node.child.exited(within: .seconds(1)) == nil, "\(node.text)")
            try await ShellScript.run("rm -r logs", in: fixture.path)
            #expect(await node.result(seconds: 15).exit == .code(78))
        }
    }
}
