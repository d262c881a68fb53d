/// The reason why a file is not a valid backup. The description continues a sentence that begins with the file's name.
public enum BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file is of another type. The text names the type and what to do with it.
    case foreign(String)
    /// The file ends early. `wholeBytes` is the expected size, or nil if the file ends inside its manifest.
    case truncated(bytes: Int, wholeBytes: Int?)
    case damaged(String)
    case laterFormat(Int)

    public var description: String {
        switch self {
        case .foreign(let detail): "is not a Mneme backup: \(detail)"
        case .truncated(0, _): "is empty"
        case .truncated(let bytes, let wholeBytes?): "is truncated: it has \(bytes) of \(wholeBytes) bytes"
        case .truncated(let bytes, nil): "is truncated: it ends after \(bytes) bytes, before the end of its manifest"
        case .damaged(let reason): "is damaged: \(reason)"
        case .laterFormat(let format):
            "has format \(format), but this build reads only format \(BackupManifest.format): use a newer build"
        }
    }
}
