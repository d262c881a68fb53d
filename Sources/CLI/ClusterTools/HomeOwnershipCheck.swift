import Foundation
import Posix

/// Stops root from creating directories that the owner of the parent directory cannot open. This can happen under `sudo
/// -E`, where root inherits the user's `HOME`.
public enum HomeOwnershipCheck {
    /// Throws if this process runs as root and would create `path` inside a directory that another user owns.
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
