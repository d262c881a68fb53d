import Foundation

/// A newly created temporary directory, which `remove` deletes with its contents.
///
/// Only the directory that was created here is ever removed.
public struct TemporaryDirectory: Sendable {
    public let path: String

    /// Creates a directory in `$TMPDIR`, or in `/tmp` if that is not set.
    /// - Parameter prefix: The start of the directory's name, which identifies its purpose.
    public init(prefix: String) throws(ToolError) {
        let base = ProcessInfo.processInfo.environment["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        var template = Array("\(base)/\(prefix)-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw ToolError("create a directory in \(base)", errno: errno)
        }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// Deletes the directory and everything in it.
    public func remove() throws(ToolError) {
        do {
            try FileManager.default.removeItem(atPath: path)
        } catch {
            throw ToolError("cannot remove \(path): \(error.localizedDescription)")
        }
    }
}
