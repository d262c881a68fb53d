import Client
import ClusterTools
import Drills
import Foundation
import Posix
import TestSupport
import Testing

/// A failed start loses no data. Each test damages or misuses a directory that holds memories, checks the error, undoes
/// the fault and verifies every memory.
@Suite(.serialized) struct DataPreservationTests {
    private static let serveArguments = ["--segment-bytes", "16777216"]

    private func withMemories(
        _ body: (_ data: String, _ outputs: String, _ acknowledged: [AcknowledgedMemory]) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-nothing-lost")
        do {
            let data = directory.path + "/data"
            let node = try await SingleNode.start(
                data: data, output: directory.path + "/first.log", Self.serveArguments)
            var acknowledged: [AcknowledgedMemory] = []
            for number in 0..<40 { acknowledged.append(try await node.store("memory \(number)", contentBytes: 500)) }
            await node.stop()
            try await body(data, directory.path, acknowledged)
            let again = try await SingleNode.start(
                data: data, output: directory.path + "/again.log", Self.serveArguments)
            await again.verify(acknowledged)
            await again.stop()
        } catch {
            try directory.remove()
            throw error
        }
        try directory.remove()
    }

    @Test func `a wrong node id is rejected with both ids, and the right id still finds all data`() async throws {
        try await withMemories { data, outputs, _ in
            let other = try await SingleNode.runUntilExit(
                data: data, output: outputs + "/other.log",
                Self.serveArguments + ["--node-id", "2", "--peer", "2=127.0.0.1:1"])
            #expect(other.exit == .code(78))
            #expect(other.text.contains(data), "\(other.text)")
            #expect(other.text.contains("1"))
            #expect(other.text.contains("2"))
        }
    }

    @Test func `a flipped bit in the log is reported with its offset, and undoing it restores all data`() async throws {
        try await withMemories { data, outputs, _ in
            let name = try #require(
                FileManager.default.contentsOfDirectory(atPath: data + "/log").first { $0.hasSuffix(".log") })
            let url = URL(fileURLWithPath: data + "/log/" + name)
            let whole = [UInt8](try Data(contentsOf: url))
            let end = try #require(whole.lastIndex { $0 != 0 })
            // Halfway between the header page and the last record, so that there are durable records on both sides.
            let offset = 4_096 + (end - 4_096) / 2
            var broken = whole
            broken[offset] ^= 0x04
            try Data(broken).write(to: url)
            let refused = try await SingleNode.runUntilExit(
                data: data, output: outputs + "/flip.log", Self.serveArguments)
            #expect(refused.exit == .code(1))
            #expect(refused.text.contains("\(name) is corrupt at byte"), "\(refused.text)")
            #expect(refused.text.contains("log index"))
            #expect(refused.text.contains("Nothing was changed"))
            #expect([UInt8](try Data(contentsOf: url)) == broken, "a refused start changes nothing")
            try Data(whole).write(to: url)
        }
    }

    @Test func `a port in use and a missing log directory prevent a start but lose no data`() async throws {
        try await withMemories { data, outputs, _ in
            let holder = try await SingleNode.start(
                data: outputs + "/holder", output: outputs + "/holder.log", Self.serveArguments)
            let taken = try #require(holder.client.endpoints.first).port
            let port = try await SingleNode.runUntilExit(
                data: data, output: outputs + "/port.log", Self.serveArguments + ["--port", "\(taken)"])
            await holder.stop()
            #expect(port.exit == .code(1))
            #expect(port.text.contains("127.0.0.1:\(taken)"), "\(port.text)")

            let files = FileManager.default
            try files.moveItem(atPath: data + "/log", toPath: data + "/log-away")
            let missing = try await SingleNode.runUntilExit(
                data: data, output: outputs + "/missing.log", Self.serveArguments)
            #expect(missing.exit == .code(1), "an applied state without its log must not start empty: \(missing.text)")
            if files.fileExists(atPath: data + "/log") { try files.removeItem(atPath: data + "/log") }
            try files.moveItem(atPath: data + "/log-away", toPath: data + "/log")
        }
    }

    @Test func `invalid request bodies are rejected, never reach the log and leave other data intact`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-nothing-lost")
        let node = try await SingleNode.start(
            data: directory.path + "/data", output: directory.path + "/node.log", Self.serveArguments)
        let kept = try await node.store("kept")
        let valid = Array(#"{"title":"t","content":"c"}"#.utf8)
        let cases: [(name: String, body: [UInt8], status: Int, says: String)] = [
            ("2 MiB and a byte", valid + [UInt8](repeating: 0x20, count: 2_097_153 - valid.count), 413, "2097152"),
            (
                "invalid UTF-8", Array(#"{"title":""#.utf8) + [0xC3, 0x28] + Array(#"","content":"c"}"#.utf8), 400,
                "UTF-8"
            ),
            ("a wrong type", Array(#"{"title":"t","content":["c"]}"#.utf8), 422, "content: invalid type"),
            ("a bell", Array(#"{"title":"t","content":"a\u0007b"}"#.utf8), 400, "content"),
            (
                "a number beyond all bounds", Array(#"{"title":"t","content":"c","confidence":1e400}"#.utf8), 400,
                "number"
            ),
            (
                "a priority of 10^30",
                Array("{\"title\":\"t\",\"content\":\"c\",\"priority\":1\(String(repeating: "0", count: 30))}".utf8),
                422, "priority: "
            ),
            ("a hundred thousand brackets", [UInt8](repeating: 0x5B, count: 100_000), 400, "nested deeper"),
        ]
        // A new node writes a few entries of its own. A body that reached the log would do so in every round.
        try await waitUntil("a round of rejected bodies adds no entry") {
            let before = try await appliedIndex(node)
            for one in cases {
                let reply = try await node.client.sendOnce(
                    ClientRequest(method: "POST", target: "/api/v1/memories", body: one.body), to: 0,
                    timeoutMilliseconds: 20_000)
                #expect(reply.response.status == one.status, "\(one.name): \(reply.response.bodyText)")
                #expect(reply.response.bodyText.contains(one.says), "\(one.name): \(reply.response.bodyText)")
            }
            return try await appliedIndex(node) == before
        }
        await node.verify([kept])
        await node.stop()
        try directory.remove()
    }

    /// Returns the applied index of a linearizable read, which covers every earlier acknowledged write.
    private func appliedIndex(_ node: SingleNode) async throws -> String {
        let reply = try await node.client.sendOnce(
            ClientRequest(method: "GET", target: "/api/v1/memories?limit=0"), to: 0, timeoutMilliseconds: 20_000)
        return try #require(reply.response.header("X-Mneme-Applied-Index"))
    }
}
