/// An error of the write-ahead log. Its message must name the file, byte offset and index where they apply.
public enum LogError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A file system operation failed.
    case disk(DiskError)
    /// There is no disk space for the next segment. `freeBytes` is nil if the file system did not report it, and
    /// `reason` is its error message.
    case diskFull(file: String, neededBytes: UInt64, freeBytes: UInt64?, reason: String)
    /// The directory holds no log although the node's state is not empty.
    case missing(path: String)
    /// The data on disk is inconsistent in a way that an interrupted write cannot explain. Nothing was changed.
    case corrupt(file: String, offsetBytes: UInt64, index: LogIndex?, reason: String)
    /// The directory belongs to another node, cluster or incarnation.
    case identityMismatch(path: String, file: String, expected: LogIdentity, found: LogIdentity)
    /// The file was written in a different disk format version.
    case unsupportedVersion(file: String, version: UInt32, supported: UInt32)
    /// The request violates the log's rules, which indicates a caller bug. Nothing was written.
    case invalidRequest(reason: String)
    /// Larger than `LogOptions.recordBytesMax` and `oversizedRecordBytesMax` allow.
    case entryTooLarge(index: LogIndex, bytes: Int, bytesMax: Int)
    /// The requested range has been compacted or was never written.
    case notInLog(asked: LogIndex, first: LogIndex, last: LogIndex)
    /// The log is unusable after an earlier error, and the process must stop.
    case stopped(because: String)
    case invalidOptions(reason: String)

    public var description: String {
        switch self {
        case .disk(let error):
            return "\(error)"
        case .diskFull(let file, let needed, let free, let reason):
            let available = free.map { "\($0) bytes are free" } ?? "the free space is unknown"
            return "not enough disk space for log file \(file): \(needed) bytes are needed, \(available) (\(reason))"
        case .missing(let path):
            return
                """
                there is no log in \(path), but the state machine is not empty: the log was removed, including the \
                node's votes. Restore the log, or move the whole data directory away and let the node rejoin with a \
                new id
                """
        case .corrupt(let file, let offset, let index, let reason):
            let location = index.map { ", log index \($0.rawValue)" } ?? ""
            return
                """
                log file \(file) is corrupt at byte \(offset)\(location): \(reason). Nothing was changed; rebuild the \
                node from its peers (mneme recover --from-peers), or join as a new node with an empty data directory
                """
        case .identityMismatch(let path, let file, let expected, let found):
            return "directory \(path) belongs to \(found) according to \(file), but this is \(expected)"
        case .unsupportedVersion(let file, let version, let supported):
            return "\(file) has disk format \(version); this program reads and writes format \(supported)"
        case .invalidRequest(let reason):
            return "invalid log request: \(reason)"
        case .entryTooLarge(let index, let bytes, let bytesMax):
            return "entry \(index.rawValue) takes \(bytes) bytes on disk, more than recordBytesMax (\(bytesMax))"
        case .notInLog(let asked, let first, let last):
            return "index \(asked.rawValue) is not in the log, which holds \(first.rawValue) to \(last.rawValue)"
        case .stopped(let reason):
            return "the log stopped after an earlier error: \(reason)"
        case .invalidOptions(let reason):
            return "invalid log options: \(reason)"
        }
    }
}
