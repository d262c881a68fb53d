import Posix
import StoreAccess

/// The files that Git ignores below a folder. They are often private, such as `CLAUDE.local.md`.
///
/// **Git decides.** The one exception is a named folder in which it ignores every visible file. The user has chosen those.
struct IgnoredFiles {
    /// Canonical paths. A link is listed under its own name, and a nested repository as a whole.
    private var locations = Set<String>()

    /// Asks Git about a folder.
    /// - Parameters:
    ///   - folder: A canonical path.
    ///   - isNamed: Whether the user gave this folder as an argument.
    mutating func add(below folder: String, isNamed: Bool) throws(ToolError) {
        guard let repository = GitRepository(containing: folder) else { return }
        if isNamed, folder != repository.top {
            let kept = try repository.keptPaths(in: folder)
            guard kept.contains(where: { Self.isVisible($0, below: folder) }) else { return }
        }
        locations.formUnion(try repository.ignoredPaths(in: folder))
    }

    /// Whether an entry of a folder is ignored, or is a link to something that is.
    func contains(_ name: String, in folder: String) throws(ToolError) -> Bool {
        let location = folder + "/" + name
        if locations.contains(location) { return true }
        guard let target = Files.real(location), target != location else { return false }
        let parent = Files.parent(target)
        let ignored = try GitRepository(containing: parent)?.ignoredPaths(at: Files.name(target), in: parent)
        return ignored?.contains(target) == true
    }

    private static func isVisible(_ path: String, below folder: String) -> Bool {
        !path.dropFirst(folder.count).split(separator: "/").contains(where: ExportFile.isHidden)
    }
}
