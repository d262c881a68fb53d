import Client
import ClusterTools
import Foundation
import Import
import Operations
import PersonalNode
import Posix

/// Imports the database that a configuration of v0.6.3 names, once, and never writes to it.
///
/// A register in the store says that it was done, so a deleted memory does not come back with the next session, and a new
/// store gets the file anew. The register is written last: an import that was cut off is repeated.
package struct FormerImport {
    let path: String
    let destination: Destination
    let options: ClientOptions

    enum Outcome {
        case whole
        case partial(String)
        case failed(String)
    }

    func outcome() async -> Outcome {
        do { return try await run() } catch {
            let failure = "\(path) was not imported, and is tried again at the next start: \(error)"
            Console.error(block: "mneme: \(failure)")
            return .failed(failure)
        }
    }

    /// Whether a session has brought the file into this node, where its newer memories then are.
    package static func wasImported(_ path: String, into node: PersonalNode) async throws -> Bool {
        guard access(node.directory.path + "/data", F_OK) == 0 else { return false }
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw ToolError("open \(path)", errno: errno) }
        defer { close(file) }
        let former = FormerImport(path: path, destination: .personal(node), options: ClientOptions())
        try await node.reach(until: .now + .milliseconds(former.options.callTimeoutMilliseconds))
        return try await former.notedStamp(of: file) != nil
    }

    /// What the file was like when it was imported; nil if it was not.
    private func notedStamp(of file: Int32) async throws -> String? {
        let client = MemoryClient(endpoints: destination.endpoints, options: options)
        for register in registers(of: file) {
            let noted = try await client.send(ClientRequest(method: "GET", target: register)).response
            if noted.status == 404 { continue }
            guard noted.status == 200 else { throw ToolError(noted.bodyText) }
            return noted.bodyText
        }
        return nil
    }

    private func run() async throws -> Outcome {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 || errno == ENOENT else { throw ToolError("open it", errno: errno) }
        defer { if file >= 0 { close(file) } }
        guard file >= 0, lseek(file, 0, SEEK_END) != 0 else {
            Console.error("mneme: there is nothing to import from \(path); memories are kept in \(place)")
            return .whole
        }
        // Agents that start together take turns. SQLite's own locks are of another kind, and do not notice.
        while flock(file, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK { try await Task.sleep(for: .milliseconds(20)) }
        if case .personal(let node) = destination {
            try await node.reach(until: .now + .milliseconds(options.callTimeoutMilliseconds))
        }
        let (client, stamp) = (MemoryClient(endpoints: destination.endpoints, options: options), stamp)
        let registers = registers(of: file)
        if let noted = try await notedStamp(of: file) {
            if noted != stamp {
                Console.error("mneme: \(path) has changed since its import; `mneme import` brings in what is new")
            }
            return .whole
        }
        let report = try await Importer(destination.endpoints, options: options).run(path: path) { _, _, _ in }
        for register in registers {
            let note = ClientRequest(
                method: "PUT", target: register, body: Array(stamp.utf8), idempotencyKey: IdempotencyKey.random())
            let answer = try await client.send(note).response
            guard answer.status == 200 else { throw ToolError(answer.bodyText) }
        }
        return tell(report)
    }

    private func tell(_ report: Importer.Report) -> Outcome {
        let lines = (report.warnings + report.errors + report.notes).prefix(20)
        for line in lines { Console.error("mneme: \(line)") }
        if !report.leftOut.isEmpty { Console.error("mneme: not taken over: \(report.leftOut.joined(separator: ", "))") }
        Console.error(
            "mneme: imported \(report.memories) memories and \(report.links) links from \(path) into \(place), "
                + "\(report.errors.count) errors; the file is left as it was, and is not used any more")
        let missed = report.errors.count + (report.counts.map { $0.skipped + $0.replaced } ?? 0)
        guard missed > 0 else { return .whole }
        return .partial(
            "\(path) was imported, but \(missed) rows were refused or clashed:\n" + lines.joined(separator: "\n"))
    }

    private var place: String {
        if case .personal(let node) = destination { node.directory.path } else { "the cluster" }
    }

    private var realPath: String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path }

    /// A file is known by its path, and by its inode and time when its project was renamed. In a cluster, equal paths on
    /// two machines are two files. A laptop's name changes, so it plays no part there.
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
