import Client
import ClusterTools
import Foundation
import Posix

/// A node that runs as a child process in a temporary directory for one evaluation.
///
/// `stop()` terminates the process and removes the directory.
struct ServedNode: Sendable {
    let endpoint: Endpoint
    private let child: ChildProcess
    private let directory: TemporaryDirectory

    /// Starts a node and waits until it is ready.
    /// - Parameter executable: The path of `mneme`.
    /// - Parameter flags: Additional flags for `mneme serve`.
    /// - Throws: `EvalError` with the node's output if the node exits or is not ready within a minute.
    static func start(executable: String, flags: [String]) async throws -> ServedNode {
        let directory = try TemporaryDirectory(prefix: "mneme-eval")
        let output = directory.path + "/output"
        let child: ChildProcess
        do {
            child = try ChildProcess(
                executable: executable,
                arguments: ["serve", "--exit-with-parent", "--data-dir", directory.path + "/data", "--port", "0"]
                    + flags,
                outputPath: output)
        } catch {
            try directory.remove()
            throw error
        }
        do {
            let port = try await port(of: child, output: output)
            return ServedNode(
                endpoint: Endpoint(host: "127.0.0.1", port: port), child: child, directory: directory)
        } catch {
            await terminate(child)
            try directory.remove()
            throw error
        }
    }

    private static func port(of child: ChildProcess, output: String) async throws -> Int {
        let deadline = ContinuousClock.now + .seconds(60)
        while ContinuousClock.now < deadline, child.exit == nil {
            if FileManager.default.fileExists(atPath: output) {
                let text = try String(contentsOfFile: output, encoding: .utf8)
                if let port = announcedPort(in: text) { return port }
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        throw EvalError("the node did not serve:\n" + (try String(contentsOfFile: output, encoding: .utf8)))
    }

    /// Parses the port from `mneme: node 1 ready: http://127.0.0.1:PORT (…)`. Returns nil if the port is not completely
    /// written yet.
    private static func announcedPort(in text: String) -> Int? {
        guard let mark = text.range(of: "ready: http://127.0.0.1:") else { return nil }
        let digits = text[mark.upperBound...].prefix { $0.isNumber }
        guard text[digits.endIndex...].hasPrefix(" ") else { return nil }
        return Int(digits)
    }

    /// Returns the CPU time that the node has used.
    func cpuSeconds() throws -> Double {
        var (clock, time) = (clockid_t(), timespec())
        guard clock_getcpuclockid(child.processID, &clock) == 0, clock_gettime(clock, &time) == 0 else {
            throw EvalError("the CPU time of the node cannot be read; it may have exited")
        }
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// Names the processor, and the reranker's kernels if the node has logged them.
    func machine() throws -> String {
        func value(after mark: String, inLineWith word: String, of path: String) throws -> String? {
            let line = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").first {
                $0.contains(word)
            }
            return line?.firstRange(of: mark).flatMap { line?[$0.upperBound...] }.map(String.init)
        }
        let name = try value(after: ": ", inLineWith: "model name", of: "/proc/cpuinfo") ?? "unknown"
        let kernels = try value(after: ", ", inLineWith: "reranker cross-encoder/", of: directory.path + "/output")
        return "\(name), \(ProcessInfo.processInfo.activeProcessorCount) cores"
            + (kernels.map { "; kernels: " + $0 } ?? "")
    }

    func stop() async throws {
        await ServedNode.terminate(child)
        try directory.remove()
    }

    private static func terminate(_ child: ChildProcess) async {
        child.send(SIGTERM)
        if await child.exited(within: .seconds(20)) == nil {
            child.send(SIGKILL)
            _ = await child.exited(within: .seconds(10))
        }
    }
}

/// An error that aborts the evaluation.
struct EvalError: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
