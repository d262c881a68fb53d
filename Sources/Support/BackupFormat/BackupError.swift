/// Why some bytes are not a whole backup. The description continues a sentence that begins with the file's name.
public enum BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// It is something else; the text says what, and what to do with it.
    case foreign(String)
    /// - Parameter wholeBytes: nil when it ends before its manifest does.
    case truncated(bytes: Int, wholeBytes: Int?)
    case damaged(String)
    case laterFormat(Int)

    public var description: String {
        switch self {
        case .foreign(let what): "is not a backup of Mneme: \(what)"
        case .truncated(0, _): "is empty"
        case .truncated(let bytes, let wholeBytes?): "is cut short: it has \(bytes) of \(wholeBytes) bytes"
        case .truncated(let bytes, nil): "is cut short: it ends after \(bytes) bytes, before the end of its manifest"
        case .damaged(let reason): "is damaged: \(reason)"
        case .laterFormat(let format):
            "has format \(format), and this build reads format \(BackupManifest.format): use a newer build"
        }
    }
}
