import Posix
import Projects
import StoreAccess

/// The files that Git ignores below a folder. They are often private, such as `CLAUDE.local.md`.
struct IgnoredFiles {
    /// Names that no pattern singles out, one for each kind of file that is read.
    private static let unusedNames = ["md", "markdown", "json", "jsonl", "ndjson", "zip"].map { "x7f3a9c41e." + $0 }

    /// Canonical paths. A link is listed under its own name, and a nested repository as a whole.
    private var locations = Set<String>()
    /// The folders in a repository about which Git could not be asked.
    private var unanswered: [String] = []

    /// Asks Git about a folder. Below the top, nothing is added if Git would ignore any new file in the folder, since
    /// the user has then chosen it.
    /// - Parameter folder: A canonical path.
    mutating func add(below folder: String) throws(ToolError) {
        guard let repository = GitRepository(containing: folder) else { return }
        if folder != repository.top, repository.ignores(try Self.unusedPaths(in: folder), in: folder) { return }
        if let paths = repository.ignoredPaths(below: folder) { return locations.formUnion(paths) }
        let ancestors = Checkout.ancestry(of: folder).filter { $0.utf8.count >= repository.top.utf8.count }
        if repository.hasExcludePatterns || ancestors.contains(where: Self.hasIgnoreFile) {
            throw Self.failure(in: folder)
        }
        unanswered.append(folder + "/")
    }

    /// Whether an entry of a folder is ignored, or is a link to something that is.
    func contains(_ name: String, in folder: String) throws(ToolError) -> Bool {
        let location = folder + "/" + name
        if unanswered.contains(where: { location.utf8.starts(with: $0.utf8) }), Self.hasIgnoreFile(folder) {
            throw Self.failure(in: folder)
        }
        if locations.contains(location) { return true }
        guard let target = Files.real(location), target != location else { return false }
        let parent = Files.parent(target)
        return GitRepository(containing: parent)?.ignores([Files.name(target)], in: parent) == true
    }

    /// Returns the paths of new files in a folder and in its subfolders, which a rule such as `!docs/public/` may keep.
    private static func unusedPaths(in folder: String) throws(ToolError) -> [String] {
        // Git refuses a path that leads through a link.
        let subfolders = try Files.names(in: folder).filter {
            !$0.hasPrefix(".") && Files.isDirectory(folder + "/" + $0)
                && Files.real(folder + "/" + $0) == folder + "/" + $0
        }
        return unusedNames + subfolders.map { $0 + "/" + unusedNames[0] }
    }

    private static func hasIgnoreFile(_ folder: String) -> Bool { Files.exists(folder + "/.gitignore") }

    private static func failure(in folder: String) -> ToolError {
        ToolError(
            "cannot tell which files in \(folder) are ignored, because Git cannot read their repository. "
                + "Run `git status` there to see why, or add --include-ignored to read all files")
    }
}
