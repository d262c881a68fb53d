import Posix
import Projects
import StoreAccess

/// Asks Git which files of a repository it ignores, without running any program that the repository's settings name.
struct GitRepository {
    /// The canonical path of the worktree.
    let top: String

    /// - Parameter folder: A canonical path.
    init?(containing folder: String) {
        guard let top = Checkout.ancestry(of: folder).first(where: { Files.exists($0 + "/.git") }) else { return nil }
        self.top = top
    }

    /// Returns the ignored files below a folder, and each nested repository as a whole. Nil if Git cannot be run.
    func ignoredPaths(below folder: String) -> [String]? {
        let list = git(["ls-files", "-z", "--others", "--ignored", "--exclude-standard"], in: folder)
        return list?.split(separator: 0).map {
            folder + "/" + String(decoding: $0.last == UInt8(ascii: "/") ? $0.dropLast() : $0, as: UTF8.self)
        }
    }

    /// Whether Git ignores all these paths below a folder. They need not exist.
    func ignores(_ paths: [String], in folder: String) -> Bool {
        let ignored = git(["check-ignore"] + paths.map { "./" + $0 }, in: folder)
        // Git quotes a path that has a line break.
        return ignored?.count { $0 == UInt8(ascii: "\n") } == paths.count
    }

    /// Whether the repository has patterns of its own, besides those in its `.gitignore` files.
    var hasExcludePatterns: Bool {
        Self.text(of: directory + "/info/exclude").split(whereSeparator: \.isNewline).contains { !$0.hasPrefix("#") }
    }

    /// Runs a command. If Git cannot read the repository, as when another user owns it, an empty one takes its place.
    private func git(_ arguments: [String], in folder: String) -> [UInt8]? {
        if Self.run(["rev-parse", "--git-dir"], in: top) != nil { return Self.run(arguments, in: folder) }
        // Without a temporary directory, Git cannot be asked, which the caller handles.
        return try? runInEmptyRepository(arguments, in: folder)
    }

    /// The empty repository has the same ignore files, but no other setting and no index.
    private func runInEmptyRepository(_ arguments: [String], in folder: String) throws(ToolError) -> [UInt8]? {
        let temporary = try TemporaryDirectory(prefix: "mneme")
        let empty = Checkout.resolved(temporary.path)
        for name in ["objects", "refs", "info"] { try Files.makeDirectories(empty + "/" + name) }
        try Files.write("ref: refs/heads/main\n", to: empty + "/HEAD")
        try Files.write(Self.text(of: directory + "/info/exclude"), to: empty + "/info/exclude")
        var options = ["--git-dir", empty, "--work-tree", top]
        if let path = Self.run(["config", "--file", directory + "/config", "--get", "core.excludesFile"], in: "/") {
            options += ["-c", "core.excludesFile=" + String(decoding: path.dropLast(), as: UTF8.self)]
        }
        let output = Self.run(options + arguments, in: folder)
        try temporary.remove()
        return output
    }

    /// The directory with the repository's settings. In a linked worktree or a submodule, `.git` is a file that leads there.
    private var directory: String {
        let link = Self.text(of: top + "/.git").prefix { !$0.isNewline }.trimmingPrefix("gitdir: ")
        let own = Checkout.resolved(link.isEmpty ? ".git" : String(link), in: top)
        let common = Self.text(of: own + "/commondir").prefix { !$0.isNewline }
        return Checkout.resolved(String(common), in: own)
    }

    private static func text(of path: String) -> String {
        // Git too passes over an ignore file that it cannot read.
        let bytes = try? ExportFile.onDisk(path)?.open().remainder(of: path)
        return String(decoding: bytes ?? [], as: UTF8.self)
    }

    private static func run(_ arguments: [String], in folder: String) -> [UInt8]? {
        // Git sets these for its hooks. They would make it take the folder for the top of the hook's repository.
        let removals = ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"].flatMap { ["-u", $0] }
        // Reading the index starts the file system monitor, and in a partial clone a fetch of missing ignore files.
        let git = ["GIT_ALLOW_PROTOCOL=", "git", "-c", "core.fsmonitor=false", "-C", folder]
        return CommandCapture.output(of: "env", removals + git + arguments, bytesMax: .max)
    }
}
