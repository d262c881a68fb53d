import Foundation
import Posix

/// Under `sudo -E` root has a person's `HOME`, and would leave directories there that the person cannot open.
public enum ForeignHome {
    /// - Throws: when root is about to create `path` inside a directory of somebody else.
    public static func check(creating path: String) throws(ToolError) {
        guard geteuid() == 0, access(path, F_OK) != 0 else { return }
        var parent = URL(fileURLWithPath: path).standardized
        var status = stat()
        while stat(parent.path, &status) != 0, parent.pathComponents.count > 1 { parent.deleteLastPathComponent() }
        guard status.st_uid != 0 else { return }
        throw ToolError(
            "\(parent.path) belongs to user \(status.st_uid); run this as that user, or create \(path) first")
    }
}
