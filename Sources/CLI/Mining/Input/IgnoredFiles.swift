import Posix
import Projects
import StoreAccess

/// The files that Git ignores below a folder. They are often private, such as `CLAUDE.local.md`.
struct IgnoredFiles {
    /// Canonical paths. A link is listed under its own name, and a nested repository as a whole.
    private var locations = Set<String>()

    /// Asks Git about a folder. Nothing is added if Git ignores the folder itself, since the user has then chosen it.
    /// - Parameter folder: A canonical path.
    mutating func add(below folder: String) throws(ToolError) {
        let ancestry = Checkout.ancestry(of: folder)
        guard let top = ancestry.firstIndex(where: { Files.exists($0 + "/.git") }) else { return }
        if top > 0, Self.isIgnored(folder) { return }
        guard let list = Self.git(["ls-files", "-z", "--others", "--ignored", "--exclude-standard"], in: folder) else {
            guard ancestry[...top].contains(where: { Files.exists($0 + "/.gitignore") }) else { return }
            throw ToolError(
                "cannot tell which files in \(folder) are ignored, because Git cannot read their repository. "
                    + "Run `git status` there to see why, or add --include-ignored to read all files")
        }
        for path in list.split(separator: 0) {
            let name = path.last == UInt8(ascii: "/") ? path.dropLast() : path
            locations.insert(folder + "/" + String(decoding: name, as: UTF8.self))
        }
    }

    /// Whether an entry of a folder is ignored, or is a link to something that is.
    func contains(_ name: String, in folder: String) -> Bool {
        let location = folder + "/" + name
        let target = Files.real(location) ?? location
        return locations.contains(location) || (target != location && Self.isIgnored(target))
    }

    private static func isIgnored(_ location: String) -> Bool {
        git(["check-ignore", "-q", "./" + Files.name(location)], in: Files.parent(location)) != nil
    }

    private static func git(_ arguments: [String], in folder: String) -> [UInt8]? {
        // Git sets these for its hooks. They would make it take the folder for the top of the hook's repository.
        let removals = ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"].flatMap { ["-u", $0] }
        return CommandCapture.output(of: "env", removals + ["git", "-C", folder] + arguments, bytesMax: .max)
    }
}
