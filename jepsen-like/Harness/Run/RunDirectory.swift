import Foundation

/// Creates and removes the directories of a run.
///
/// Nothing outside the given directory may be removed.
enum RunDirectory {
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
