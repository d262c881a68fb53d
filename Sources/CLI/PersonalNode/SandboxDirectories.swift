import Foundation

/// The XDG directories that Snap and Flatpak give to one application. An editor passes them on to its agents and
/// terminals, which would then use another store than the rest of the user's programs.
public enum SandboxDirectories {
    /// Whether the path is in `snap/APPLICATION/REVISION` or `.var/app/APPLICATION`.
    public static func contains(_ path: String) -> Bool {
        let parts = path.split(separator: "/")
        return parts.indices.dropLast(2).contains { index in
            let revision = parts[index + 2]
            let isRevision = ["current", "common"].contains(revision) || Int(revision.trimmingPrefix("x")) != nil
            return (parts[index] == "snap" && isRevision) || (parts[index] == ".var" && parts[index + 1] == "app")
        }
    }

    /// Removes such directories from this process's environment, unless they already hold a store or a model.
    public static func ignore() {
        for (variable, content) in [("XDG_DATA_HOME", "/mneme/data"), ("XDG_CACHE_HOME", "/mneme")] {
            guard let path = getenv(variable).map({ String(cString: $0) }), contains(path) else { continue }
            if access(path + content, F_OK) != 0 { unsetenv(variable) }
        }
    }
}
