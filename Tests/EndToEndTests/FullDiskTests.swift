import Client
import ClusterTools
import Drills
import Foundation
import Posix
import Testing

/// A small file system in memory that can fill up. Mounting one takes root, so the tests ask first whether it can be done.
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

    func remove() throws {
        // Lazily: a test that failed may have left a node on it, which ends together with the tests.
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
        guard process.terminationStatus == 0 else { throw CancellationError() }
    }

    /// Runs `body` on a fresh disk of this size, with a directory beside it for what the node prints.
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

/// Real nodes on a real disk that fills up: they refuse what they could not keep, say
/// what is missing where, and lose nothing once there is room again.
@Suite(.serialized, .enabled(if: SmallDisk.isPossible, SmallDisk.reason)) struct FullDiskTests {
    @Test func `a node that runs out of room refuses writes, serves on, and takes them when there is room`()
        async throws
    {
        try await SmallDisk.with(mebibytes: 40) { disk, outputs in
            let data = disk.path + "/data"
            let node = try await SingleNode.start(data: data, output: outputs + "/full.log")
            var acknowledged: [AcknowledgedMemory] = []
            var register: [UInt8] = []
            // Each entry is compressed by itself: the same noise again, told apart by its first bytes, saves nothing.
            let noise = Array(SingleNode.noise(60_000).utf8)
            var refusal: HTTPResponse?
            // 4 000 registers of 60 KB are more than the disk.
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
            // Somebody else takes the rest: the node stays and serves what it has.
            try disk.crowd()
            try await Task.sleep(for: .seconds(2))
            #expect(node.child.exit == nil)
            #expect(try await readRegister(node) == register)
            // What the node itself gave back meanwhile, by cutting its log, is room that it may use; that is taken too.
            let deadline = ContinuousClock.now + .seconds(30)
            var answer = try await put(noise, node)
            while answer.status == 200, ContinuousClock.now < deadline {
                register = noise
                try disk.crowd()
                answer = try await put(noise, node)
            }
            let said = String(decoding: Array(answer.body.readableBytesView), as: UTF8.self)
            #expect(answer.status == refused.status && said.contains("nearly full"), "\(answer.status) \(said)")

            try disk.resize(mebibytes: 400)
            acknowledged.append(try await storeOnceThereIsRoom("with room again", node))
            await node.verify(acknowledged)
            #expect(try await readRegister(node) == register, "the last acknowledged value")
            await node.stop()
            let again = try await SingleNode.start(data: data, output: outputs + "/again.log")
            await again.verify(acknowledged)
            #expect(try await readRegister(again) == register)
            await again.stop()
        }
    }

    @Test func `a disk that is too small from the start serves, and says how much room it wants`() async throws {
        try await SmallDisk.with(mebibytes: 18) { disk, outputs in
            let node = try await SingleNode.start(
                data: disk.path + "/data", output: outputs + "/small.log", ["--segment-bytes", "16777216"])
            // The segment files that stand ready take up to 12 MiB, and then less than the low mark of 8 is free. What is
            // wanted counts those that are still missing.
            let deadline = ContinuousClock.now + .seconds(30)
            var answer = try await put([1], node)
            while answer.status == 200, ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(50))
                answer = try await put([1], node)
            }
            let said = String(decoding: Array(answer.body.readableBytesView), as: UTF8.self)
            let room = /[0-9]+ MiB free, (13|17|21) MiB wanted/
            #expect(answer.status == 503 && said.contains(room), "\(answer.status) \(said)")
            await node.stop()
            let log = try String(contentsOfFile: node.output, encoding: .utf8)
            #expect(log.contains("/data/log has too little room for new writes: "), "\(log)")
            #expect(log.contains(room), "\(log)")
        }
    }

    @Test func `a database on a volume of its own is watched too, and outlasts its filling up`() async throws {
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
            try disk.crowd()
            try await node.client.expectLarge(0..<count)
            try disk.resize(mebibytes: 200)
            await node.verify([try await storeOnceThereIsRoom("with room again", node)])
            await node.stop()
        }
    }

    @Test func `a node without room for its first log file refuses to start, and starts in the same place with room`()
        async throws
    {
        try await SmallDisk.with(mebibytes: 4) { disk, outputs in
            let data = disk.path + "/data"
            let words = ["--segment-bytes", "16777216"]
            for round in 0..<2 {
                let refused = try await SingleNode.refused(data: data, output: outputs + "/refused-\(round).log", words)
                #expect(refused.exit == .code(1))
                #expect(refused.text.contains("no room for log file \(data)/log/"), "\(refused.text)")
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

    /// The node looks once a second, and first makes the segment files that it could not keep ready.
    private func storeOnceThereIsRoom(_ title: String, _ node: SingleNode) async throws -> AcknowledgedMemory {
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
