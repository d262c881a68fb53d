import Foundation

/// A new, empty directory that is removed when this object is deallocated.
public final class TestDirectory: Sendable {
    public let path = FileManager.default.temporaryDirectory.appending(path: "mneme-\(UUID().uuidString)").path

    public init() throws { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }

    deinit {
        do { try FileManager.default.removeItem(atPath: path) } catch { print("could not remove \(path): \(error)") }
    }

    /// Keeps a directory for as long as `body` runs.
    public static func use(_ body: (String) async throws -> Void) async throws {
        let directory = try TestDirectory()
        defer { withExtendedLifetime(directory) {} }
        try await body(directory.path)
    }
}
