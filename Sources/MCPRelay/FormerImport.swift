/// Imports the database that a configuration of v0.6.3 names, once, and never writes to it.
///
/// A register in the store says that it was done, so a deleted memory does not come back with the next session, and a new
/// store gets the file anew. The register is written last: an import that was cut off is repeated.
import Client
import ClusterTools
import Foundation
import Import
import Operations
import PersonalNode

struct FormerImport {
    let path: String
    let destination: Destination
    let options: ClientOptions

    func failure() async -> ToolError? {
        do {
            try await run()
            return nil
        } catch {
            let failure = ToolError("\(path) was not imported, and is tried again at the next start: \(error)")
            Console.error("mneme: \(failure)")
            return failure
        }
    }

    private func run() async throws {
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 || errno == ENOENT else { throw ToolError("open it", errno: errno) }
        defer { if file >= 0 { close(file) } }
        guard file >= 0, lseek(file, 0, SEEK_END) != 0 else {
            return Console.error("mneme: there is nothing to import from \(path); memories are kept in \(place)")
        }
        // Agents that start together take turns. SQLite's own locks are of another kind, and do not notice.
        while flock(file, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK { try await Task.sleep(for: .milliseconds(20)) }
        if case .personal(let node) = destination {
            try await node.reach(until: .now + .milliseconds(options.callTimeoutMilliseconds))
        }
        let (client, stamp) = (MemoryClient(endpoints: destination.endpoints, options: options), stamp)
        let noted = try await client.send(ClientRequest(method: "GET", target: register)).response
        if noted.status == 200 {
            guard noted.bodyText != stamp else { return }
            return Console.error("mneme: \(path) has changed since its import; `mneme import` brings in what is new")
        }
        guard noted.status == 404 else { throw ToolError(noted.bodyText) }
        let report = try await Importer(destination.endpoints).run(path: path) { _, _, _ in }
        let note = ClientRequest(
            method: "PUT", target: register, body: Array(stamp.utf8), idempotencyKey: IdempotencyKey.random())
        let answer = try await client.send(note).response
        guard answer.status == 200 else { throw ToolError(answer.bodyText) }
        for line in (report.errors + report.notes).prefix(20) { Console.error("mneme: \(line)") }
        if !report.leftOut.isEmpty { Console.error("mneme: not taken over: \(report.leftOut.joined(separator: ", "))") }
        Console.error(
            "mneme: imported \(report.memories) memories and \(report.links) links from \(path) into \(place), "
                + "\(report.errors.count) errors; the file is left as it was, and is not used any more")
    }

    private var place: String {
        if case .personal(let node) = destination { node.directory.path } else { "the cluster" }
    }

    /// In a cluster, equal paths on two machines are two files. A laptop's name changes, so it plays no part there.
    private var register: String {
        var name = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        if case .cluster = destination { name = SystemText.hostName() + ":" + name }
        let digits = SHA256Digest.of(Array(name.utf8)).prefix(16).map { String(format: "%02x", $0) }
        return "/cluster/v1/registers/imported-" + digits.joined()
    }

    private var stamp: String {
        [path, path + "-wal"].map { name in
            var status = stat()
            return stat(name, &status) == 0 && status.st_size > 0 ? "\(status.st_size)@\(status.st_mtim.tv_sec)" : "-"
        }.joined(separator: " ")
    }
}
