import Foundation

/// A fresh directory that is gone afterwards.
///
/// Only the directory that was created here is ever removed.
public struct TemporaryDirectory: Sendable {
    public let path: String

    /// - Parameter prefix: first part of the name, for whoever looks into the temp directory.
    public init(prefix: String) throws(ToolError) {
        let base = ProcessInfo.processInfo.environment["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        var template = Array("\(base)/\(prefix)-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw ToolError("make a directory in \(base)", errno: errno)
        }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    public func remove() throws(ToolError) {
        do {
            try FileManager.default.removeItem(atPath: path)
        } catch {
            throw ToolError("cannot remove \(path): \(error.localizedDescription)")
        }
    }
}
