import Foundation

/// Keeps a directory of data or keys out of Git, which would otherwise stage it with `git add -A`.
public enum GitExclusion {
    public static let fileName = ".gitignore"

    /// Makes Git ignore all of a directory. An existing ignore file stays as it is.
    ///
    /// It reports no failure. A store must open on a full disk, and a caller with new files fails to write those too.
    public static func add(to directory: String) {
        let path = "\(directory)/\(fileName)"
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        if write(descriptor, "*\n", 2) != 2 { unlink(path) }
    }

    /// The same for a directory that a user has named. If it has other files, Git ignores only `ownNames`.
    public static func add(to directory: String, ifOnly ownNames: Set<String>) {
        // The caller reports a directory that cannot be used.
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else { return }
        if ownNames.union(["lost+found"]).isSuperset(of: names) { return add(to: directory) }
        for name in ownNames.sorted() { add(path: "\(directory)/\(name)") }
    }

    /// Makes Git ignore one file or directory, by a line in the ignore file beside it.
    public static func add(path: String) {
        let url = URL(fileURLWithPath: path)
        let file = url.deletingLastPathComponent().appendingPathComponent(fileName).path
        let pattern = "/" + url.lastPathComponent.replacing(/[\\*?\[ ]/) { "\\\($0.output)" }
        let text = String(decoding: FileManager.default.contents(atPath: file) ?? Data(), as: UTF8.self)
        guard text != "*\n", !text.split(whereSeparator: \.isNewline).contains(pattern[...]) else { return }
        let descriptor = open(file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        let line = (text.last?.isNewline == false ? "\n" : "") + pattern + "\n"
        _ = write(descriptor, line, line.utf8.count)
    }

    /// Creates a directory with its parents, and makes Git ignore it if it is new or empty.
    public static func createDirectory(_ path: String) throws(ToolError) {
        do { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) } catch {
            throw ToolError("cannot create \(path): \(error.localizedDescription)")
        }
        add(to: path, ifOnly: [])
    }
}
