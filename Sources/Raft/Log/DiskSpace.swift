/// The last observed free space on the log's disk. It is only reported to operators and is never used for decisions.
public struct DiskSpace: Hashable, Sendable {
    /// nil if the file system does not report it.
    public var freeBytes: UInt64?
    /// The free space required to accept new entries. It is higher while entries are being rejected, to prevent
    /// flapping.
    public var wantedBytes: UInt64
    /// Whether new entries are being rejected.
    public var isLow: Bool
    /// The file system's error message, if it refuses a file although it reports enough free bytes. A quota or a lack
    /// of inodes causes that.
    public var refusal: String?

    public init(freeBytes: UInt64?, wantedBytes: UInt64, isLow: Bool) {
        self.freeBytes = freeBytes
        self.wantedBytes = wantedBytes
        self.isLow = isLow
    }

    /// Both numbers as text for messages, such as "3 MiB free, 384 MiB needed".
    public var summary: String {
        let free = freeBytes.map { "\($0 >> 20) MiB free" } ?? "an unknown number of bytes free"
        return "\(free), \((wantedBytes + (1 << 20) - 1) >> 20) MiB needed"
    }

    /// What is wrong with a disk that is low, to follow its name in a message.
    public var problem: String {
        guard let refusal else { return "is nearly full (\(summary))" }
        return "refuses new files\(freeBytes.map { " although \($0 >> 20) MiB are free" } ?? "") (\(refusal))"
    }
}
