import Client
import ClusterTools
import Drills
import Foundation
import Posix
import Testing

/// The data directory of a stopped node with three memories, inside a temporary directory that also holds restore
/// targets. `with` removes it.
struct RestoreFixture {
    static let segmentArguments = ["--segment-bytes", "16777216"]

    let directory: String
    let acknowledged: [AcknowledgedMemory]
    var data: String { directory + "/data" }

    static func with(_ body: (RestoreFixture) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-restore")
        do {
            let data = directory.path + "/data"
            let node = try await SingleNode.start(data: data, output: directory.path + "/node.log", segmentArguments)
            var acknowledged: [AcknowledgedMemory] = []
            for number in 0..<3 { acknowledged.append(try await node.store("memory \(number)")) }
            await node.stop()
            try await body(RestoreFixture(directory: directory.path, acknowledged: acknowledged))
        } catch {
            try directory.remove()
            throw error
        }
        try directory.remove()
    }

    /// Runs `mneme` to completion, for at most 60 s.
    /// - Parameters:
    ///   - directory: The working directory, or nil for that of the tests.
    ///   - launcher: A command prefix that runs the program as another user.
    static func mneme(
        _ arguments: [String], in directory: String? = nil, launcher: [String] = []
    ) async throws -> MnemeProcess.Result {
        try await MnemeProcess.run(
            [directory ?? "."] + launcher + [MnemeProcess.executable] + arguments,
            shell: #"cd "$1" && shift && exec "$@""#)
    }

    /// Restores to `target`, passed verbatim, then starts a node on `served` and checks that it has all memories and
    /// accepts writes.
    func restore(to target: String, in directory: String? = nil, servedFrom served: String) async throws {
        let done = try await Self.mneme(
            ["restore", "--from", data, "--data-dir", target] + Self.segmentArguments, in: directory)
        #expect(done.exit == .code(0) && done.text.contains("3 memories"), "\(target): \(done.text)")
        #expect(!FileManager.default.fileExists(atPath: served + "/restoring"))
        let node = try await SingleNode.start(data: served, output: served + ".log", Self.segmentArguments)
        let more = try await node.store("written after the restore")
        await node.verify(acknowledged + [more])
        await node.stop()
    }

    /// Returns the name, size and modification time of every file in a directory.
    static func fingerprint(_ path: String) throws -> [String] {
        let files = FileManager.default
        return try files.subpathsOfDirectory(atPath: path).sorted().map { name in
            let attributes = try files.attributesOfItem(atPath: "\(path)/\(name)")
            return "\(name) \(attributes[.size] ?? 0) \(attributes[.modificationDate] ?? 0)"
        }
    }
}
