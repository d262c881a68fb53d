import Client
import ClusterTools
import Foundation
import Testing

/// `mneme restore` with symlinks, mount points and other users' directories as its source or target.
@Suite(.serialized) struct RestorePathsTests {
    private let files = FileManager.default

    @Test func `symlinks in the source are followed, and their targets are never modified`() async throws {
        try await RestoreFixture.with { run in
            let disk = run.directory + "/disk"
            try files.createDirectory(atPath: disk, withIntermediateDirectories: false)
            let segment = try #require(
                try files.contentsOfDirectory(atPath: run.data + "/log").first { $0.hasSuffix(".log") })
            for (path, name) in [("store", "store"), ("log/\(segment)", "segment")] {
                try files.moveItem(atPath: "\(run.data)/\(path)", toPath: "\(disk)/\(name)")
                try files.createSymbolicLink(atPath: "\(run.data)/\(path)", withDestinationPath: "\(disk)/\(name)")
            }
            let before = try RestoreFixture.fingerprint(disk) + RestoreFixture.fingerprint(run.data)
            let target = run.directory + "/new"
            try await run.restore(to: target, servedFrom: target)
            #expect(try RestoreFixture.fingerprint(disk) + RestoreFixture.fingerprint(run.data) == before)
            for name in try files.subpathsOfDirectory(atPath: target) {
                let type = try files.attributesOfItem(atPath: "\(target)/\(name)")[.type] as? FileAttributeType
                #expect(type != .typeSymbolicLink, "\(name)")
            }
        }
    }

    @Test func `the target may have a trailing slash, be relative or be a symlink`() async throws {
        try await RestoreFixture.with { run in
            try await run.restore(to: run.directory + "/absent/", servedFrom: run.directory + "/absent")
            for name in ["empty", "here", "large"] {
                try files.createDirectory(atPath: "\(run.directory)/\(name)", withIntermediateDirectories: false)
            }
            try await run.restore(to: "empty/", in: run.directory, servedFrom: run.directory + "/empty")
            try await run.restore(to: "n", in: run.directory, servedFrom: run.directory + "/n")
            try await run.restore(to: ".", in: run.directory + "/here", servedFrom: run.directory + "/here")
            let link = run.directory + "/link"
            try files.createSymbolicLink(atPath: link, withDestinationPath: run.directory + "/large")
            try await run.restore(to: link, servedFrom: run.directory + "/large")
            #expect(try files.destinationOfSymbolicLink(atPath: link) == run.directory + "/large")

            let inside = try await RestoreFixture.mneme([
                "restore", "--from", run.data, "--data-dir", run.data + "/new",
            ])
            #expect(inside.exit == .code(1) && inside.text.contains("a restore must not modify"), "\(inside.text)")
        }
    }

    @Test func `a node refuses an interrupted restore, and the next restore starts over`() async throws {
        try await RestoreFixture.with { run in
            // Recreates the state between the last two steps of a restore.
            let target = run.directory + "/new"
            try files.createDirectory(atPath: target + "/restoring", withIntermediateDirectories: true)
            try files.copyItem(atPath: run.data + "/log", toPath: target + "/restoring/log")
            try files.copyItem(atPath: run.data + "/store", toPath: target + "/store")
            let refused = try await SingleNode.runUntilExit(data: target, output: run.directory + "/refused.log", [])
            #expect(refused.exit == .code(1) && refused.text.contains("run the same mneme restore"), "\(refused.text)")
            #expect(!files.fileExists(atPath: target + "/log"))
            try await run.restore(to: target, servedFrom: target)

            // A directory with a log belongs to a node, whatever else it contains.
            try files.createDirectory(atPath: target + "/restoring", withIntermediateDirectories: false)
            let before = try RestoreFixture.fingerprint(target)
            let taken = try await RestoreFixture.mneme(["restore", "--from", run.data, "--data-dir", target])
            #expect(taken.exit == .code(1) && taken.text.contains("not empty"), "\(taken.text)")
            #expect(try RestoreFixture.fingerprint(target) == before)

            // The same applies to the staging directory next to a target that does not exist.
            let beside = run.directory + "/absent.restoring"
            try files.moveItem(atPath: target, toPath: beside)
            try files.removeItem(atPath: beside + "/restoring")
            let left = try RestoreFixture.fingerprint(beside)
            let blocked = try await RestoreFixture.mneme(
                ["restore", "--from", run.data, "--data-dir", run.directory + "/absent"])
            #expect(blocked.exit == .code(1) && blocked.text.contains("\(beside) is not empty"), "\(blocked.text)")
            #expect(try RestoreFixture.fingerprint(beside) == left)
        }
    }

    @Test func `a node does not bootstrap an empty cluster where a restore was interrupted`() async throws {
        try await RestoreFixture.with { run in
            let target = run.directory + "/new"
            try files.createDirectory(atPath: target + ".restoring/restoring/store", withIntermediateDirectories: true)
            let refused = try await SingleNode.runUntilExit(data: target, output: run.directory + "/refused.log", [])
            #expect(refused.exit == .code(1) && refused.text.contains("run the same mneme restore"), "\(refused.text)")
            #expect(!files.fileExists(atPath: target + "/log"))
            try await run.restore(to: target, servedFrom: target)
        }
    }

    @Test(.enabled(if: SmallDisk.isPossible, SmallDisk.reason))
    func `a mount point can be the target, and a full one is reported`() async throws {
        try await RestoreFixture.with { run in
            try await SmallDisk.with(mebibytes: 160) { disk, _ in
                try files.createDirectory(atPath: disk.path + "/lost+found", withIntermediateDirectories: false)
                try await run.restore(to: disk.path, servedFrom: disk.path)
                for name in try files.contentsOfDirectory(atPath: disk.path + "/log") where name.hasSuffix(".tmp") {
                    try files.removeItem(atPath: "\(disk.path)/log/\(name)")
                }
                try disk.fill()
                // Free space is checked first, so the unreachable peer is never contacted.
                let recover = try await RestoreFixture.mneme([
                    "recover", "--from-peers", "http://127.0.0.1:1", "--data-dir", disk.path,
                ])
                #expect(
                    recover.exit == .code(1) && recover.text.contains("too little free space for a new log"),
                    "\(recover.text)")
            }
            try await SmallDisk.with(mebibytes: 4) { disk, _ in
                let full = try await RestoreFixture.mneme(
                    ["restore", "--from", run.data, "--data-dir", disk.path] + RestoreFixture.segmentArguments)
                #expect(full.exit == .code(1) && full.text.contains("No space left"), "\(full.text)")
                #expect(full.text.contains("cannot write \(disk.path)/"), "\(full.text)")
                #expect(try files.contentsOfDirectory(atPath: disk.path).isEmpty)
            }
        }
    }

    private static let otherUser = ["/usr/bin/setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]
    private static let canSwitchUser = getuid() == 0 && FileManager.default.isExecutableFile(atPath: otherUser[0])

    @Test(.enabled(if: canSwitchUser, "needs root to run a program as another user"))
    func `a restore needs neither ownership of the source nor write access to the target's parent`() async throws {
        try await RestoreFixture.with { run in
            let target = run.directory + "/new"
            try files.createDirectory(atPath: target, withIntermediateDirectories: false)
            try files.setAttributes([.ownerAccountID: 65_534], ofItemAtPath: target)
            try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: run.directory)
            for path in [run.data] + (try files.subpathsOfDirectory(atPath: run.data)).map({ "\(run.data)/\($0)" }) {
                try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
            }
            let done = try await RestoreFixture.mneme(
                ["restore", "--from", run.data, "--data-dir", target] + RestoreFixture.segmentArguments,
                launcher: Self.otherUser)
            #expect(done.exit == .code(0) && done.text.contains("3 memories"), "\(done.text)")
            #expect(try files.attributesOfItem(atPath: target + "/store")[.ownerAccountID] as? Int == 65_534)
        }
    }

    @Test func `an inconsistent copy is reported with its newer part, and expired memories are counted`() async throws {
        try await RestoreFixture.with { run in
            let older = run.directory + "/older"
            try files.copyItem(atPath: run.data, toPath: older)
            let node = try await SingleNode.start(
                data: run.data, output: run.directory + "/again.log", RestoreFixture.segmentArguments)
            _ = try await node.client.store(
                StoreRequest(title: "short", content: "lives for a second", namespace: "single", ttlSeconds: 1))
            await node.stop()
            let mixed = run.directory + "/mixed"
            try files.createDirectory(atPath: mixed, withIntermediateDirectories: false)
            try files.copyItem(atPath: older + "/log", toPath: mixed + "/log")
            try files.copyItem(atPath: run.data + "/store", toPath: mixed + "/store")
            let target = run.directory + "/new"
            let refused = try await RestoreFixture.mneme(
                ["restore", "--from", mixed, "--data-dir", target] + RestoreFixture.segmentArguments)
            #expect(refused.exit == .code(1) && refused.text.contains("store/ is newer"), "\(refused.text)")
            #expect(!refused.text.contains("peers") && !files.fileExists(atPath: target), "\(refused.text)")

            try await Task.sleep(for: .seconds(1))
            let done = try await RestoreFixture.mneme(
                ["restore", "--from", run.data, "--data-dir", target] + RestoreFixture.segmentArguments)
            #expect(done.exit == .code(0) && done.text.contains("and recall: 1 of 4 memories"), "\(done.text)")
        }
    }
}
