import Client
import ClusterTools
import Drills
import Foundation
import Posix
import TestSupport
import Testing

/// A small tmpfs that tests can fill. Mounting requires root, so tests check `isPossible` first.
struct SmallDisk {
    let path: String
    private let directory: TemporaryDirectory

    static let isPossible: Bool = {
        do {
            let disk = try SmallDisk.mountBlocking(mebibytes: 1)
            try disk.remove()
            return true
        } catch {
            return false
        }
    }()

    static let reason: Comment = "needs permission to mount a tmpfs"

    static func mountBlocking(mebibytes: Int) throws -> SmallDisk {
        let directory = try TemporaryDirectory(prefix: "mneme-small-disk")
        let path = directory.path + "/mount"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        do {
            try run(["mount", "-t", "tmpfs", "-o", "size=\(mebibytes)m", "mneme-test", path])
        } catch {
            try directory.remove()
            throw error
        }
        return SmallDisk(path: path, directory: directory)
    }

    func resize(mebibytes: Int) throws {
        try SmallDisk.run(["mount", "-o", "remount,size=\(mebibytes)m", path])
    }

    func usedMebibytes() throws -> Int {
        var space = statvfs()
        guard statvfs(path, &space) == 0 else { throw ToolError("measure \(path)", errno: errno) }
        return (Int(space.f_blocks - space.f_bfree) * Int(space.f_frsize)) >> 20
    }

    func remove() throws {
        // Unmount lazily: a failed test may have left a node running here, which only exits with the test process.
        try SmallDisk.run(["umount", "-l", path])
        try directory.remove()
    }

    private static func run(_ words: [String]) throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = words
        process.standardError = FileHandle.nullDevice
        process.standardOutput = FileHandle.nullDevice
        try process.run()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw ToolError("\(words.joined(separator: " ")) failed") }
    }

    /// Runs `body` on a new disk of the given size, with a directory outside it for the node's output.
    static func with(mebibytes: Int, _ body: (SmallDisk, _ outputs: String) async throws -> Void) async throws {
        let disk = try mountBlocking(mebibytes: mebibytes)
        do {
            try await body(disk, disk.directory.path)
        } catch {
            try disk.remove()
            throw error
        }
        try disk.remove()
    }
}

/// Real nodes on a disk that fills up. They reject writes that they could not persist, report how much space is missing
/// and where, and have lost nothing when space is available again.
@Suite(.serialized, .enabled(if: SmallDisk.isPossible, SmallDisk.reason)) struct FullDiskTests {
    @Test func `a node that runs out of space rejects writes, serves reads and recovers with space`() async throws {
        try await SmallDisk.with(mebibytes: 40) { disk, outputs in
            let data = disk.path + "/data"
            let node = try await SingleNode.start(data: data, output: outputs + "/full.log")
            var acknowledged: [AcknowledgedMemory] = []
            var register: [UInt8] = []
            // Each entry is compressed separately, so reusing the same random bytes with a new prefix saves no space.
            let noise = Array(SingleNode.noise(60_000).utf8)
            var refusal: HTTPResponse?
            // 4,000 registers of 60 KB exceed the size of the disk.
            for number in 0..<4_000 where refusal == nil {
                if number % 50 == 0, number < 100 { acknowledged.append(try await node.store("memory \(number)")) }
                _ = try await node.client.putLarge(number)
                let attempt = Array("\(number) ".utf8) + noise
                let response = try await put(attempt, node)
                if response.status == 200 { register = attempt } else { refusal = response }
            }
            let refused = try #require(refusal, "4 000 writes of 60 KB fitted on 40 MiB")
            let text = String(decoding: Array(refused.body.readableBytesView), as: UTF8.self)
            #expect([429, 503].contains(refused.status) && text.contains("nearly full"), "\(refused.status) \(text)")
            #expect(node.child.exit == nil)
            // Another program fills the remaining space. The node keeps running and serves reads.
            try disk.fill()
            try await Task.sleep(for: .seconds(2))
            #expect(node.child.exit == nil)
            #expect(try await readRegister(node) == register)
            // The node may use space that it has freed by compacting its log, so fill that too.
            let deadline = ContinuousClock.now + .seconds(30)
            var reply = try await put(noise, node)
            while reply.status == 200, ContinuousClock.now < deadline {
                register = noise
                try disk.fill()
                reply = try await put(noise, node)
            }
            let output = String(decoding: Array(reply.body.readableBytesView), as: UTF8.self)
            #expect(reply.status == refused.status && output.contains("nearly full"), "\(reply.status) \(output)")

            try disk.resize(mebibytes: 400)
            acknowledged.append(try await storeWhenSpaceIsFree("with room again", node))
            await node.verify(acknowledged)
            #expect(try await readRegister(node) == register, "the last acknowledged value")
            await node.stop()
            let again = try await SingleNode.start(data: data, output: outputs + "/again.log")
            await again.verify(acknowledged)
            #expect(try await readRegister(again) == register)
            await again.stop()
        }
    }

    @Test func `a node starts on a disk that is too small and reports how much space it needs`() async throws {
        try await SmallDisk.with(mebibytes: 15) { disk, outputs in
            let node = try await SingleNode.start(
                data: disk.path + "/data", output: outputs + "/small.log", ["--segment-bytes", "16777216"])
            // The spare segment files take up to 12 MiB, which leaves less than half the low watermark free.
            let deadline = ContinuousClock.now + .seconds(30)
            var reply = try await put([1], node)
            while reply.status == 200, ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(50))
                reply = try await put([1], node)
            }
            let output = String(decoding: Array(reply.body.readableBytesView), as: UTF8.self)
            let requirement = /[0-9]+ MiB free, (7|9|11|15) MiB needed/
            #expect(reply.status == 503 && output.contains(requirement), "\(reply.status) \(output)")
            try await waitUntil("the log is short of space") { node.process.text.contains("too little free space") }
            await node.stop()
            let log = node.process.text
            #expect(log.contains("/data/log has too little free space for new writes: "), "\(log)")
            #expect(log.contains(requirement), "\(log)")
        }
    }

    @Test func `a database on a separate volume is monitored too and survives the volume filling up`() async throws {
        let words = ["--segment-bytes", "16777216"]
        try await SmallDisk.with(mebibytes: 24) { disk, outputs in
            // Only the database is on the small disk.
            let data = outputs + "/data"
            let files = FileManager.default
            try files.createDirectory(atPath: data, withIntermediateDirectories: false)
            try files.createDirectory(atPath: disk.path + "/store", withIntermediateDirectories: false)
            try files.createSymbolicLink(atPath: data + "/store", withDestinationPath: disk.path + "/store")
            let node = try await SingleNode.start(data: data, output: outputs + "/first.log", words)
            var count = 0
            while try await node.client.putLarge(count).status == 200 { count += 1 }
            #expect(try await node.client.putLarge(count).bodyText.contains("nearly full") && count > 100)
            try disk.fill()
            try await node.client.expectLarge(0..<count)
            try disk.resize(mebibytes: 200)
            await node.verify([try await storeWhenSpaceIsFree("with room again", node)])
            await node.stop()
        }
    }

    @Test func `a node without space for its first log file refuses to start, then starts with space`() async throws {
        try await SmallDisk.with(mebibytes: 4) { disk, outputs in
            let data = disk.path + "/data"
            let words = ["--segment-bytes", "16777216"]
            for round in 0..<2 {
                let refused = try await SingleNode.runUntilExit(
                    data: data, output: outputs + "/refused-\(round).log", words)
                #expect(refused.exit == .code(1))
                #expect(refused.text.contains("not enough disk space for log file \(data)/log/"), "\(refused.text)")
                #expect(refused.text.contains("4210688 bytes are needed"))
            }
            try disk.resize(mebibytes: 200)
            let node = try await SingleNode.start(data: data, output: outputs + "/again.log", words)
            await node.verify([try await node.store("at last")])
            await node.stop()
        }
    }

    private func put(_ value: [UInt8], _ node: SingleNode) async throws -> HTTPResponse {
        let request = ClientRequest(method: "PUT", target: "/cluster/v1/registers/grows", body: value)
        return try await node.client.sendOnce(request, to: 0, timeoutMilliseconds: 20_000).response
    }

    private func readRegister(_ node: SingleNode) async throws -> [UInt8] {
        let read = try await node.client.sendOnce(
            ClientRequest(method: "GET", target: "/cluster/v1/registers/grows"), to: 0, timeoutMilliseconds: 20_000)
        return Array(read.response.body.readableBytesView)
    }

    /// Retries a write for up to 30 s. The node checks its free space once a second and first creates its missing spare
    /// segment files.
    private func storeWhenSpaceIsFree(_ title: String, _ node: SingleNode) async throws -> AcknowledgedMemory {
        let deadline = ContinuousClock.now + .seconds(30)
        while true {
            do {
                return try await node.store(title)
            } catch let error as ClientError {
                guard ContinuousClock.now < deadline else { throw error }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }
}
