import Foundation

/// Creates and removes the directories of a run.
///
/// Nothing outside the given directory may be removed.
public enum RunDirectory {
    /// The empty file in the directory of a run that passed.
    private static let passedName = "/passed"

    /// Returns an empty directory for a new run: `path`, or else `path` with a number.
    ///
    /// It replaces only a run that passed. A seed does not fix the timing, so a failure may never be seen again.
    public static func claim(_ path: String) throws(HarnessError) -> String {
        try make((path as NSString).deletingLastPathComponent)
        var number = 1
        while true {
            let candidate = number == 1 ? path : "\(path)-\(number)"
            // Of two runs that start at once, only one can remove the file or create the directory.
            if unlink(candidate + passedName) == 0 { try remove(candidate) }
            if mkdir(candidate, 0o777) == 0 { return candidate }
            guard errno == EEXIST else {
                throw HarnessError("cannot create \(candidate): \(String(cString: strerror(errno)))")
            }
            number += 1
        }
    }

    /// Frees the name of a run that could not start. A directory that has any file stays.
    public static func releaseIfEmpty(_ path: String) { _ = rmdir(path) }

    /// Treats a run that detected a deliberate bug as one that passed, and removes its nodes' data.
    public static func markAsExpected(_ options: RunOptions) throws(HarnessError) {
        if !options.keepsData { try remove(options.directory + "/data") }
        try markAsPassed(options.directory)
    }

    /// Keeps a run that passed although it had a deliberate bug.
    public static func markAsFailed(_ path: String) throws(HarnessError) { try remove(path + passedName) }

    /// Allows a later run to replace this one.
    public static func markAsPassed(_ path: String) throws(HarnessError) {
        guard FileManager.default.createFile(atPath: path + passedName, contents: nil) else {
            throw HarnessError("cannot create \(path + passedName)")
        }
    }

    static func make(_ path: String) throws(HarnessError) {
        do {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        } catch {
            throw HarnessError("cannot create \(path): \(error.localizedDescription)")
        }
    }

    static func remove(_ path: String) throws(HarnessError) {
        guard FileManager.default.fileExists(atPath: path) else { return }
        do { try FileManager.default.removeItem(atPath: path) } catch {
            throw HarnessError("cannot remove \(path): \(error.localizedDescription)")
        }
    }

    /// Returns every regular file below a directory, sorted by path.
    static func files(below path: String) -> [String] {
        let names = FileManager.default.enumerator(atPath: path)?.compactMap { $0 as? String } ?? []
        return names.map { "\(path)/\($0)" }.filter { name in
            var isDirectory: ObjCBool = false
            return FileManager.default.fileExists(atPath: name, isDirectory: &isDirectory) && !isDirectory.boolValue
        }.sorted()
    }
}
