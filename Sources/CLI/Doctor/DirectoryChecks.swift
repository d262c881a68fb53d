import ClusterTools
import Foundation
import Posix
import Raft
import Server

/// A data directory, of a running node, a stopped one, or one that is yet to be founded. Nothing in it is changed.
struct DirectoryChecks {
    /// What an empty node takes at least, and what it keeps free beside its data.
    private static let roomBytesMin = 48 << 20
    private static let volatileSystems = ["tmpfs", "ramfs"]
    private static let remoteSystems = ["nfs", "nfs4", "cifs", "smb3", "9p", "fuse.sshfs"]

    let path: String
    private let recorded: Result<Founding?, ServeConfiguration.Problem>

    init(path: String) {
        self.path = path
        recorded = Result { () throws(ServeConfiguration.Problem) in
            try ServeConfiguration.founding(of: ServeFlags(dataDirectory: path, host: "127.0.0.1", port: 0))
        }
    }

    /// Whose directory it is; nil when it does not say.
    var founding: Founding? { if case .success(let founding) = recorded { founding } else { nil } }

    private var rebuild: String {
        "mneme recover --from-peers URL --data-dir \(path.shellWord), or without peers: mneme restore --from BACKUP"
    }

    func findings() -> [Finding] {
        var status = stat()
        guard stat(path, &status) == 0 else {
            guard errno == ENOENT else {
                return [.problem(.directory, "it cannot be reached: \(SystemText.error(errno))", Self.asOwner)]
            }
            return absent()
        }
        guard status.st_mode & S_IFMT == S_IFDIR else {
            return [.problem(.directory, "it is not a directory", "name another by --data-dir")]
        }
        let parts: [String] = [path, "\(path)/log", "\(path)/store"].filter { access($0, F_OK) == 0 }
        if let closed = parts.first(where: { access($0, R_OK | W_OK | X_OK) != 0 }) {
            let text = "this user cannot use \(closed): \(SystemText.error(errno)); its owner is user \(status.st_uid)"
            return [.problem(.directory, text, Self.asOwner)] + disk(at: path)
        }
        return content() + owners(of: parts, expected: status.st_uid) + disk(at: path)
    }

    /// A restore or a start under `sudo` leaves files that root can use, and the node's own user cannot.
    private func owners(of parts: [String], expected: uid_t) -> [Finding] {
        let ofRoot = parts.first { (part: String) -> Bool in
            var status = stat()
            return stat(part, &status) == 0 && status.st_uid == 0
        }
        guard expected != 0, let ofRoot else { return [] }
        let text = "it belongs to user \(expected), who cannot start a node on it, because \(ofRoot) belongs to root"
        return [.warning(.directory, text, "sudo chown -R \(expected) \(path.shellWord)")]
    }

    private static let asOwner = "run the node, and this command, as the user who owns the directory"

    private func absent() -> [Finding] {
        var above = URL(fileURLWithPath: path).standardized
        while access(above.path, F_OK) != 0, above.pathComponents.count > 1 { above.deleteLastPathComponent() }
        guard access(above.path, W_OK | X_OK) == 0 else {
            return [
                .problem(
                    .directory, "it does not exist, and this user cannot create it in \(above.path)",
                    "sudo install -d -o \"$USER\" -m 750 \(path.shellWord)")
            ]
        }
        return [.ok(.directory, "it does not exist yet; mneme serve creates it")] + disk(at: above.path)
    }

    private func content() -> [Finding] {
        if case .failure(let problem) = recorded {
            return [.problem(.directory, problem.description, "a node refuses to start there until that is done")]
        }
        let hasLog = access(path + "/log", F_OK) == 0
        let hasStore = access(path + "/store/CURRENT", F_OK) == 0
        guard let founding else {
            guard hasStore, !hasLog else { return [.ok(.directory, "no node was founded in it yet")] }
            return [.problem(.directory, "it has store/ but no log/", rebuild)]
        }
        let name = "node \(founding.nodeID) of cluster \(founding.clusterName)"
        guard hasStore else { return [.problem(.directory, "\(name) has log/ but no store/CURRENT", rebuild)] }
        // The hold ends at once, so that it keeps no node from starting.
        do { _ = try DirectoryHold(path: path + "/log") } catch { return [.ok(.directory, "\(name), running")] }
        return [.ok(.directory, "\(name), stopped"), log()] + raftPort(founding)
    }

    private func log() -> Finding {
        do {
            let report = try LogCheck.inspect(path: path + "/log")
            switch report.verdict.kind {
            case .clean: return .ok(.log, "sound up to index \(report.last.index)")
            case .tornTail:
                return .ok(.log, "sound up to index \(report.last.index); a start drops an unfinished write")
            case .corrupt, .unreadable: return .problem(.log, report.verdict.message, rebuild)
            }
        } catch {
            return .problem(.log, "\(error)", rebuild)
        }
    }

    private func raftPort(_ founding: Founding) -> [Finding] {
        guard let address = founding.address else { return [] }
        guard let obstacle = MachineChecks.obstacle(host: address.host, port: address.port) else {
            return [.ok(.port, "\(address) is free for the other nodes")]
        }
        let text = "the other nodes dial \(address), where this one cannot listen: \(obstacle)"
        guard obstacle != SystemText.error(EADDRINUSE) else {
            return [.problem(.port, text, MachineChecks.whoListens(on: address.port))]
        }
        return [
            .warning(
                .port, text,
                "behind an address translation start it with --raft-host; after a move, with --advertise HOST:PORT")
        ]
    }

    private func disk(at place: String) -> [Finding] {
        var facts = statvfs()
        guard statvfs(place, &facts) == 0, facts.f_blocks > 0 else { return [] }
        let free = Int(clamping: facts.f_bavail) * Int(clamping: facts.f_frsize)
        var found = [Self.room(freeBytes: free, dataBytes: databaseBytes, wantedBytes: Self.roomBytesMin)]
        let mounts = String(
            decoding: FileHandle(forReadingAtPath: "/proc/self/mounts")?.readDataToEndOfFile() ?? Data(), as: UTF8.self)
        let system = Self.fileSystem(of: URL(fileURLWithPath: place).resolvingSymlinksInPath().path, mounts: mounts)
        if Self.volatileSystems.contains(system) {
            found.append(
                .warning(.disk, "it is on \(system), which a reboot empties", "put --data-dir on a local disk"))
        } else if Self.remoteSystems.contains(system) {
            found.append(
                .warning(
                    .disk, "it is on \(system), whose locks and syncs a node cannot rely on",
                    "put --data-dir on a local disk"))
        }
        return found
    }

    private var databaseBytes: Int {
        // Without a store there is no data.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path + "/store")) ?? []
        let sizes = names.map { name in
            var status = stat()
            return stat("\(path)/store/\(name)/state.db", &status) == 0 ? Int(status.st_size) : 0
        }
        return sizes.max() ?? 0
    }

    /// - Parameter wantedBytes: with less free, a node takes no writes.
    static func room(freeBytes: Int, dataBytes: Int, wantedBytes: Int) -> Finding {
        let text =
            "\(ProgressEstimate.text(bytes: freeBytes)) free beside \(ProgressEstimate.text(bytes: dataBytes)) of data"
        // A copy leaves half as much again free as writes do.
        let missing = dataBytes + wantedBytes * 3 / 2 - freeBytes
        guard missing > 0 else { return .ok(.disk, text) }
        let advice =
            "free at least \(ProgressEstimate.text(bytes: missing)), or enlarge the volume; no restart is needed"
        guard freeBytes >= wantedBytes else { return .problem(.disk, "\(text): too little to take writes", advice) }
        return .warning(.disk, "\(text): no room for the copy that a backup or a lagging node needs", advice)
    }

    /// The type of the file system that holds `path`; empty when `mounts`, in the form of fstab(5), does not tell.
    static func fileSystem(of path: String, mounts: String) -> String {
        var best = (length: -1, system: "")
        for line in mounts.split(separator: "\n") {
            let fields = line.split(separator: " ")
            guard fields.count > 2 else { continue }
            let point = fields[1] == "/" ? "" : fields[1].replacing(#"\040"#, with: " ")
            // Of two mounts at one place the later hides the earlier.
            if (path + "/").hasPrefix(point + "/"), point.count >= best.length {
                best = (point.count, String(fields[2]))
            }
        }
        return best.system
    }
}
