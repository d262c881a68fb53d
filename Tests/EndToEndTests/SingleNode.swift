import Client
import ClusterTools
import Drills
import Foundation
import Posix
import Testing

/// A single real node on a directory that the test chooses. Its output goes to a separate path, so that a full disk
/// does not lose it.
///
/// Call `stop()` so that the process is not left running.
struct SingleNode {
    let process: MnemeProcess
    let client: MemoryClient

    /// Starts a node on a free port and waits until it serves, for at most 30 s.
    /// - Parameters:
    ///   - openFilesMax: The soft and hard limit of open files, or nil to inherit it from the tests.
    ///   - environment: Variables to add to the environment of the tests.
    static func start(
        data: String, output: String, openFilesMax: Int? = nil, environment: [String: String] = [:],
        _ words: [String] = []
    ) async throws -> SingleNode {
        let process = try MnemeProcess(
            serve(data) + words, output: output, shell: openFilesMax.map { "ulimit -n \($0) && exec \"$0\" \"$@\"" },
            environment: environment)
        try await process.untilReady()
        let port = process.text.firstMatch(of: #/ready: https?://127\.0\.0\.1:(\d+) /#).flatMap { Int($0.1) }
        let endpoint = Endpoint(host: "127.0.0.1", port: try #require(port))
        return SingleNode(process: process, client: MemoryClient(endpoints: [endpoint]))
    }

    /// Runs a node that is expected to exit by itself within 30 s.
    static func runUntilExit(data: String, output: String, _ words: [String]) async throws -> MnemeProcess.Result {
        try await MnemeProcess(serve(data) + words, output: output).result()
    }

    private static func serve(_ data: String) -> [String] {
        ["serve", "--exit-with-parent", "--data-dir", data, "--port", "0"]
    }

    var child: ChildProcess { process.child }

    /// Sends SIGTERM and fails the test if the node is still running after 20 s.
    func stop() async {
        child.send(SIGTERM)
        #expect(await process.result(seconds: 20).exit != nil, "the node did not stop within 20 s of SIGTERM")
    }

    /// Stores one memory with `contentBytes` of random content.
    func store(_ title: String, contentBytes: Int = 40) async throws -> AcknowledgedMemory {
        let request = StoreRequest(
            title: title, content: SingleNode.noise(contentBytes), namespace: "single",
            idempotencyKey: title.replacingOccurrences(of: " ", with: "-"))
        guard case .stored(let receipt) = try await client.store(request) else {
            Issue.record("\(title) was queued for approval")
            throw CancellationError()
        }
        return AcknowledgedMemory(receipt: receipt, request: request)
    }

    /// Returns random characters that compress to about three quarters of their size at best.
    static func noise(_ count: Int) -> String {
        let letters = Array("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_".utf8)
        var bytes: [UInt8] = []
        var bits: UInt64 = 0
        while bytes.count < count {
            // Each random number is slow to get, so it supplies ten letters.
            bits = bytes.count % 10 == 0 ? .random(in: 0 ... .max) : bits >> 6
            bytes.append(letters[Int(bits & 63)])
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Checks that every acknowledged memory is stored byte for byte. Titles in `maybe` are unacknowledged writes that
    /// may also exist.
    func verify(_ acknowledged: [AcknowledgedMemory], maybe: Set<String> = []) async {
        let report = await ClusterVerifier(client.endpoints).verify(
            acknowledged: acknowledged, unacknowledgedTitles: maybe)
        #expect(report.passed, "\(report.list())")
    }
}
