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
    struct ProcessResult {
        var exit: ChildExit?
        var text: String
    }

    let child: ChildProcess
    let output: String
    let client: MemoryClient

    /// Starts a node on a free port and waits until it serves, for at most 30 s.
    /// - Parameters:
    ///   - openFilesMax: The soft and hard limit of open files, or nil to inherit it from the tests.
    ///   - environment: Variables to add to the environment of the tests.
    static func start(
        data: String, output: String, openFilesMax: Int? = nil, environment: [String: String] = [:],
        _ words: [String] = []
    ) async throws -> SingleNode {
        let arguments = ["serve", "--exit-with-parent", "--data-dir", data, "--port", "0"] + words
        let child: ChildProcess
        if let openFilesMax {
            child = try ChildProcess(
                executable: "/bin/sh",
                arguments: ["-c", "ulimit -n \(openFilesMax) && exec \"$0\" \"$@\"", RealCluster.executable]
                    + arguments,
                outputPath: output)
        } else {
            child = try ChildProcess(
                executable: RealCluster.executable, arguments: arguments, outputPath: output, environment: environment)
        }
        let deadline = ContinuousClock.now + .seconds(30)
        while ContinuousClock.now < deadline, child.exit == nil {
            if let port = try port(in: output) {
                let client = MemoryClient(endpoints: [Endpoint(host: "127.0.0.1", port: port)])
                return SingleNode(child: child, output: output, client: client)
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        child.send(SIGKILL)
        _ = await child.exited(within: .seconds(10))
        Issue.record("the node did not serve: \(try String(contentsOfFile: output, encoding: .utf8))")
        throw CancellationError()
    }

    /// Runs a node that is expected to exit by itself within 30 s.
    static func runUntilExit(data: String, output: String, _ words: [String]) async throws -> ProcessResult {
        let child = try ChildProcess(
            executable: RealCluster.executable,
            arguments: ["serve", "--exit-with-parent", "--data-dir", data, "--port", "0"] + words, outputPath: output)
        return try await result(of: child, output: output)
    }

    private static func result(of child: ChildProcess, output: String) async throws -> ProcessResult {
        let exit = await child.exited(within: .seconds(30))
        if exit == nil {
            child.send(SIGKILL)
            _ = await child.exited(within: .seconds(10))
        }
        return ProcessResult(exit: exit, text: try String(contentsOfFile: output, encoding: .utf8))
    }

    /// Reads the port from the node's ready line: `mneme: node 1 ready: http://HOST:PORT (raft …)`.
    private static func port(in output: String) throws -> Int? {
        guard FileManager.default.fileExists(atPath: output) else { return nil }
        let text = try String(contentsOfFile: output, encoding: .utf8)
        let marks = ["ready: http://127.0.0.1:", "ready: https://127.0.0.1:"]
        guard let mark = marks.lazy.compactMap({ text.range(of: $0) }).first else { return nil }
        let digits = text[mark.upperBound...].prefix { $0.isNumber }
        guard text[digits.endIndex...].hasPrefix(" ") else { return nil }
        return Int(digits)
    }

    /// Waits for the node to exit by itself.
    func ended() async throws -> ProcessResult { try await SingleNode.result(of: child, output: output) }

    /// Sends SIGTERM and fails the test if the node is still running after 20 s.
    func stop() async {
        child.send(SIGTERM)
        if await child.exited(within: .seconds(20)) == nil {
            Issue.record("the node did not stop within 20 s of SIGTERM")
            child.send(SIGKILL)
            _ = await child.exited(within: .seconds(10))
        }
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
