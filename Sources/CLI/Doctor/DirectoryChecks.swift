import ClusterTools
import Foundation
import Posix
import Raft
import Server

/// Read-only checks of a data directory, which may belong to a running node, a stopped node or a node that has not
/// started yet.
struct DirectoryChecks {
    /// The minimum disk space for an empty node, including the reserve that it keeps free.
    private static let freeBytesMin = 48 << 20
    private static let volatileSystems = ["tmpfs", "ramfs"]
    private static let remoteSystems = ["nfs", "nfs4", "cifs", "smb3", "9p", "fuse.sshfs"]

    let path: String
    private let recorded: Result<BootstrapRecord?, ServeConfiguration.Problem>

    init(path: String) {
        self.path = path
        recorded = Result { () throws(ServeConfiguration.Problem) in
            try ServeConfiguration.readBootstrap(of: ServeFlags(dataDirectory: path, host: "127.0.0.1", port: 0))
        }
    }

    /// The record that identifies the directory's node and cluster, or nil if it is missing or unreadable.
    var bootstrapRecord: BootstrapRecord? { if case .success(let record) = recorded { record } else { nil } }

    private var rebuildAdvice: String {
        "mneme recover --from-peers URL --data-dir \(path.shellWord), or without peers: mneme restore --from BACKUP"
    }

    func findings() -> [Finding] {
        var status = stat()
        guard stat(path, &status) == 0 else {
            guard errno == ENOENT else {
                return [
                    .problem(
                        .directory, "the directory cannot be accessed: \(SystemText.error(errno))",
                        Self.runAsOwnerAdvice)
                ]
            }
            return missingDirectory()
        }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            return [.problem(.directory, "the path is not a directory", "choose another path with --data-dir")]
        }
        let parts: [String] = [path, "\(path)/log", "\(path)/store"].filter { access($0, F_OK) == 0 }
        if let denied = parts.first(where: { access($0, R_OK | W_OK | X_OK) != 0 }) {
            let text =
                """
                this user cannot access \(denied): \(SystemText.error(errno)); the directory belongs to user \
                \(status.st_uid)
                """
            return [.problem(.directory, text, Self.runAsOwnerAdvice)] + disk(at: path)
        }
        return content() + owners(of: parts, expected: status.st_uid) + disk(at: path)
    }

    /// Detects root-owned files, which a restore or a start under `sudo` leaves behind and the node's own user cannot
    /// use.
    private func owners(of parts: [String], expected: uid_t) -> [Finding] {
        let ofRoot = parts.first { (part: String) -> Bool in
            var status = stat()
            return stat(part, &status) == 0 && status.st_uid == 0
        }
        guard expected != 0, let ofRoot else { return [] }
        let text =
            "the directory belongs to user \(expected), who cannot start a node in it because \(ofRoot) belongs to root"
        return [.warning(.directory, text, "sudo chown -R \(expected) \(path.shellWord)")]
    }

    private static let runAsOwnerAdvice = "run the node, and this command, as the user who owns the directory"

    private func missingDirectory() -> [Finding] {
        var above = URL(fileURLWithPath: path).standardized
        while access(above.path, F_OK) != 0, above.pathComponents.count > 1 { above.deleteLastPathComponent() }
        guard access(above.path, W_OK | X_OK) == 0 else {
            return [
                .problem(
                    .directory, "the directory does not exist, and this user cannot create it in \(above.path)",
                    "sudo install -d -o \"$USER\" -m 750 \(path.shellWord)")
            ]
        }
        return [.ok(.directory, "the directory does not exist yet; mneme serve will create it")] + disk(at: above.path)
    }

    private func content() -> [Finding] {
        if case .failure(let problem) = recorded {
            return [
                .problem(
                    .directory, problem.description, "fix this first; no node can start in this directory until then")
            ]
        }
        let hasLog = access(path + "/log", F_OK) == 0
        let hasStore = access(path + "/store/CURRENT", F_OK) == 0
        guard let record = bootstrapRecord else {
            guard hasStore, !hasLog else { return [.ok(.directory, "the directory holds no node yet")] }
            return [.problem(.directory, "the directory has store/ but no log/", rebuildAdvice)]
        }
        let name = "node \(record.nodeID) of cluster \(record.clusterName)"
        guard hasStore else { return [.problem(.directory, "\(name) has log/ but no store/CURRENT", rebuildAdvice)] }
        // A running node holds the lock. It is released at once here, so that it cannot prevent a node from starting.
        do { _ = try SharedDirectoryLock(path: path + "/log") } catch { return [.ok(.directory, "\(name), running")] }
        return [.ok(.directory, "\(name), stopped"), log()] + raftPort(record)
    }

    private func log() -> Finding {
        do {
            let report = try LogCheck.inspect(path: path + "/log")
            switch report.verdict.kind {
            case .clean: return .ok(.log, "intact up to index \(report.last.index)")
            case .tornTail:
                return .ok(
                    .log,
                    """
                    intact up to index \(report.last.index); an incomplete last write will be discarded at the next \
                    start
                    """
                )
            case .corrupt, .unreadable: return .problem(.log, report.verdict.message, rebuildAdvice)
            }
        } catch {
            return .problem(.log, "\(error)", rebuildAdvice)
        }
    }

    private func raftPort(_ record: BootstrapRecord) -> [Finding] {
        guard let address = record.address else { return [] }
        guard let obstacle = MachineChecks.bindFailure(host: address.host, port: address.port) else {
            return [.ok(.port, "the Raft address \(address) is free")]
        }
        let text = "the other nodes connect to \(address), but this node cannot listen there: \(obstacle)"
        guard obstacle != SystemText.error(EADDRINUSE) else {
            return [.problem(.port, text, MachineChecks.portOwnerAdvice(on: address.port))]
        }
        return [
            .warning(
                .port, text,
                """
                behind NAT, start the node with --raft-host; if its address has changed, start it with --advertise \
                HOST:PORT
                """
            )
        ]
    }

    private func disk(at directory: String) -> [Finding] {
        var info = statvfs()
        guard statvfs(directory, &info) == 0, info.f_blocks > 0 else { return [] }
        let free = Int(clamping: info.f_bavail) * Int(clamping: info.f_frsize)
        var found = [Self.freeSpace(freeBytes: free, dataBytes: databaseBytes, wantedBytes: Self.freeBytesMin)]
        let mounts = String(
            decoding: FileHandle(forReadingAtPath: "/proc/self/mounts")?.readDataToEndOfFile() ?? Data(), as: UTF8.self)
        let system = Self.fileSystem(of: URL(fileURLWithPath: directory).resolvingSymlinksInPath().path, mounts: mounts)
        if Self.volatileSystems.contains(system) {
            found.append(
                .warning(
                    .disk, "the directory is on \(system), so its contents are lost at reboot",
                    "put --data-dir on a local disk"))
        } else if Self.remoteSystems.contains(system) {
            found.append(
                .warning(
                    .disk,
                    "the directory is on \(system), where file locks and fsync are not reliable enough for a node",
                    "put --data-dir on a local disk"))
        }
        return found
    }

    private var databaseBytes: Int {
        // A missing store directory means that there is no data.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path + "/store")) ?? []
        let sizes = names.map { name in
            var status = stat()
            return stat("\(path)/store/\(name)/state.db", &status) == 0 ? Int(status.st_size) : 0
        }
        return sizes.max() ?? 0
    }

    /// - Parameter wantedBytes: The free space below which a node rejects writes.
    static func freeSpace(freeBytes: Int, dataBytes: Int, wantedBytes: Int) -> Finding {
        let text =
            "\(ProgressEstimate.text(bytes: freeBytes)) free, with \(ProgressEstimate.text(bytes: dataBytes)) of data"
        // A node copies its database only if 1.5 times the minimum free space would remain afterwards.
        let missing = dataBytes + wantedBytes * 3 / 2 - freeBytes
        guard missing > 0 else { return .ok(.disk, text) }
        let advice =
            "free at least \(ProgressEstimate.text(bytes: missing)), or enlarge the volume; no restart is needed"
        guard freeBytes >= wantedBytes else {
            return .problem(.disk, "\(text): not enough free space to accept writes", advice)
        }
        return .warning(
            .disk, "\(text): not enough free space for the database copy that a backup or a lagging node needs", advice)
    }

    /// Returns the type of the file system that holds `path`, or an empty string if no mount matches. `mounts` is in
    /// fstab(5) format.
    static func fileSystem(of path: String, mounts: String) -> String {
        var best = (length: -1, system: "")
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 2 else { continue }
            let point = fields[1] == "/" ? "" : fields[1].replacing(#"\040"#, with: " ")
            // If two file systems share a mount point, the later one hides the earlier one.
            if (path + "/").hasPrefix(point + "/"), point.count >= best.length {
                best = (point.count, String(fields[2]))
            }
        }
        return best.system
    }
}
