import Foundation
import MnemeStore
import Synchronization

/// A store that has applied nothing but its feature level.
///
/// Migrating the schema takes longer than most tests, so a process does it once, and then copies the files.
struct EmptyStore: Hashable {
    /// The contents of each store's files, by relative path.
    private static let files = Mutex<[EmptyStore: [String: Data]]>([:])

    var featureLevel: UInt16
    var options: StoreOptions

    func write(to directory: String) throws {
        guard let files = Self.files.withLock({ $0[self] }) else {
            try create(in: directory)
            let files = try Self.readFiles(in: directory)
            return Self.files.withLock { $0[self] = files }
        }
        for (path, contents) in files {
            let file = URL(fileURLWithPath: "\(directory)/\(path)")
            let folder = file.deletingLastPathComponent()
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            try contents.write(to: file)
        }
    }

    private func create(in directory: String) throws {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        var options = options
        // The thread that indexes vectors must not write while the files are read.
        options.vectorModel = nil
        let store = try MemoryStore.open(directory: directory, options: options)
        defer { store.close() }
        guard featureLevel > 0 else { return }
        let entry = LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: featureLevel), command: [1])
        _ = try store.apply([entry])
    }

    private static func readFiles(in directory: String) throws -> [String: Data] {
        var files: [String: Data] = [:]
        for path in try FileManager.default.subpathsOfDirectory(atPath: directory) {
            let file = URL(fileURLWithPath: "\(directory)/\(path)")
            if !file.hasDirectoryPath { files[path] = try Data(contentsOf: file) }
        }
        return files
    }
}
