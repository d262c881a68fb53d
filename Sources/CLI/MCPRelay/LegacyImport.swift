import Client
import ClusterTools
import Foundation
import Import
import Operations
import PersonalNode
import Posix
import StoreAccess

/// Imports the database named in a v0.6.3 configuration, once. It never writes to that database.
///
/// A register (a small value stored under a key) in the store records the import, so a deleted memory does not reappear
/// in the next session, while a new store imports the file again. The register is written last, so an interrupted
/// import is repeated.
package struct LegacyImport {
    let path: String
    let destination: Destination
    let options: ClientOptions

    enum Outcome {
        case complete
        case partial(String)
        case failed(String)
    }

    func outcome() async -> Outcome {
        do { return try await run() } catch {
            let failure = "\(path) could not be imported; the import will be retried at the next start: \(error)"
            Console.error(block: "mneme: \(failure)")
            return .failed(failure)
        }
    }

    /// Returns whether an MCP session has already imported the file into this node. If so, the memories written since
    /// then are in the node and not in the file.
    package static func wasImported(_ path: String, into node: PersonalNode) async throws -> Bool {
        guard access(node.directory.path + "/data", F_OK) == 0 else { return false }
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw ToolError("open \(path)", errno: errno) }
        defer { close(file) }
        let importer = LegacyImport(path: path, destination: .personal(node), options: ClientOptions())
        try await node.ensureRunning(until: .now + .milliseconds(importer.options.callTimeoutMilliseconds))
        return try await importer.recordedStamp(of: file) != nil
    }

    /// Returns the file's size and modification time as recorded at its import, or nil if it was never imported.
    private func recordedStamp(of file: Int32) async throws -> String? {
        let client = MemoryClient(endpoints: destination.endpoints, options: options)
        for register in registers(of: file) {
            let response = try await client.send(ClientRequest(method: "GET", target: register)).response
            if response.status == 404 { continue }
            guard response.status == 200 else { throw ToolError(response.bodyText) }
            return response.bodyText
        }
        return nil
    }

    private func run() async throws -> Outcome {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 || errno == ENOENT else { throw ToolError("open the file", errno: errno) }
        defer { if file >= 0 { close(file) } }
        guard file >= 0, lseek(file, 0, SEEK_END) != 0 else {
            Console.error("mneme: there is nothing to import from \(path); memories are stored in \(destinationName)")
            return .complete
        }
        // Serialize agents that start at the same time. `flock` does not interfere with SQLite's own POSIX locks.
        while flock(file, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK { try await Task.sleep(for: .milliseconds(20)) }
        if case .personal(let node) = destination {
            try await node.ensureRunning(until: .now + .milliseconds(options.callTimeoutMilliseconds))
        }
        let client = MemoryClient(endpoints: destination.endpoints, options: options)
        let stamp = stamp
        let registers = registers(of: file)
        if let recorded = try await recordedStamp(of: file) {
            if recorded != stamp {
                Console.error(
                    "mneme: \(path) has changed since it was imported; run `mneme import` to import the changes")
            }
            return .complete
        }
        let report = try await Importer(destination.endpoints, options: options).run(path: path) { _, _, _ in }
        for register in registers {
            let request = ClientRequest(
                method: "PUT", target: register, body: Array(stamp.utf8), idempotencyKey: IdempotencyKey.random())
            let response = try await client.send(request).response
            guard response.status == 200 else { throw ToolError(response.bodyText) }
        }
        return logReport(report)
    }

    private func logReport(_ report: Importer.Report) -> Outcome {
        let lines = (report.warnings + report.errors + report.notes).prefix(20)
        for line in lines { Console.error("mneme: \(line)") }
        if !report.leftOut.isEmpty { Console.error("mneme: not imported: \(report.leftOut.joined(separator: ", "))") }
        Console.error(
            """
            mneme: imported \(report.memories) memories and \(report.links) links from \(path) into \
            \(destinationName), with \(report.errors.count) errors; the file was not modified and is no longer used
            """
        )
        let missed = report.errors.count + (report.counts.map { $0.skipped + $0.replaced } ?? 0)
        guard missed > 0 else { return .complete }
        return .partial(
            "\(path) was imported, but \(missed) rows were rejected or conflicted with existing rows:\n"
                + lines.joined(separator: "\n"))
    }

    private var destinationName: String {
        if case .personal(let node) = destination { node.directory.path } else { "the cluster" }
    }

    private var realPath: String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path }

    /// Returns the registers that mark the file as imported: one keyed by its path, and one by its inode and
    /// modification time in case its project is renamed. For a cluster the keys include the host name, because the same
    /// path on two machines is two files. For a personal node they do not, because a laptop's host name can change.
    private func registers(of file: Int32) -> [String] {
        var status = stat()
        var names = [realPath]
        var host = ""
        if fstat(file, &status) == 0 { names.append("\(status.st_ino) \(status.st_mtim.tv_nsec) \(stamp)") }
        if case .cluster = destination { host = SystemText.hostName() + ":" }
        return names.map { name in
            let digits = SHA256Digest.of(Array((host + name).utf8)).prefix(16).map { String(format: "%02x", $0) }
            return "/cluster/v1/registers/imported-" + digits.joined()
        }
    }

    private var stamp: String {
        [realPath, realPath + "-wal"].map { name in
            var status = stat()
            return stat(name, &status) == 0 && status.st_size > 0 ? "\(status.st_size)@\(status.st_mtim.tv_sec)" : "-"
        }.joined(separator: " ")
    }
}
