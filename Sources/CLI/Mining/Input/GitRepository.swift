import Foundation
import Posix
import Projects
import StoreAccess

/// Asks Git which files of a repository it ignores, without running any program that the repository's settings name.
///
/// The answer depends neither on the caller's variables nor on the repository's owner, and a failure is no answer.
struct GitRepository {
    /// These only say where the user's settings are, as `HOME` does.
    private static let keptVariables = ["GIT_CONFIG_GLOBAL", "GIT_CONFIG_SYSTEM", "GIT_CONFIG_NOSYSTEM"]

    /// The canonical path of the worktree.
    let top: String

    /// - Parameter folder: A canonical path.
    init?(containing folder: String) {
        guard let top = Checkout.ancestry(of: folder).first(where: { Files.exists($0 + "/.git") }) else { return nil }
        self.top = top
    }

    /// Returns the ignored files at or below an entry of a folder, and each nested repository as a whole.
    func ignoredPaths(at name: String = ".", in folder: String) throws(ToolError) -> [String] {
        try list(["--others", "--ignored"], at: name, in: folder)
    }

    /// Returns the other files below a folder, and the other nested repositories.
    func keptPaths(in folder: String) throws(ToolError) -> [String] {
        try list(["--others", "--cached"], at: ".", in: folder)
    }

    private func list(_ options: [String], at name: String, in folder: String) throws(ToolError) -> [String] {
        let removed = ProcessInfo.processInfo.environment.keys.filter {
            $0.hasPrefix("GIT_") && !Self.keptVariables.contains($0)
        }
        // Reading the index starts the file system monitor, and in a partial clone a fetch of missing ignore files.
        let git = ["GIT_ALLOW_PROTOCOL=", "git", "-c", "core.fsmonitor=false", "--literal-pathspecs"]
        // Git reads a repository that is named, whoever owns it.
        let place = ["--git-dir", top + "/.git", "--work-tree", top, "-C", folder]
        let command = ["ls-files", "-z", "--exclude-standard"] + options + ["--", name]
        let arguments = removed.flatMap { ["-u", $0] } + git + place + command
        guard let list = CommandCapture.output(of: "env", arguments, bytesMax: .max) else {
            throw ToolError(
                "cannot tell which files in \(folder) are ignored, because Git cannot read their repository. "
                    + "Run `git status` there to see why, or add --include-ignored to read all files")
        }
        return list.split(separator: 0).map {
            folder + "/" + String(decoding: $0.last == UInt8(ascii: "/") ? $0.dropLast() : $0, as: UTF8.self)
        }
    }
}
