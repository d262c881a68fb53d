// Resumable receipt of snapshots. The chunks received so far survive a broken transfer and a restart, so the next
// transfer of the same snapshot resumes after them.
//
// The data is in `incoming-N`. The file `incoming-N.state` identifies the snapshot and records how many bytes are
// durable. At most one such pair exists at a time. A byte counts as stored only after it has been synced.

/// Identifies a snapshot by its log position, size and hash.
public struct SnapshotContent: Hashable, Sendable {
    public var index: UInt64
    public var term: UInt64
    public var sizeBytes: UInt64
    /// SHA-256 of the file.
    public var sha256: [UInt8]
    public init(index: UInt64, term: UInt64, sizeBytes: UInt64, sha256: [UInt8]) {
        self.index = index
        self.term = term
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
    }
}

/// The identity and progress of an incoming snapshot, as recorded in its state file.
struct IncomingState: Hashable, Sendable {
    var identifier: UInt64
    var content: SnapshotContent
    /// The length of the durable prefix of the file.
    var syncedBytes: UInt64

    private static let digits = Array("0123456789abcdef".utf8)

    var text: String {
        let digest = content.sha256.flatMap { [Self.digits[Int($0 >> 4)], Self.digits[Int($0 & 15)]] }
        return "\(content.index) \(content.term) \(content.sizeBytes) "
            + "\(String(decoding: digest, as: UTF8.self)) \(syncedBytes)"
    }

    init(identifier: UInt64, content: SnapshotContent, syncedBytes: UInt64) {
        self.identifier = identifier
        self.content = content
        self.syncedBytes = syncedBytes
    }

    /// Parses the format of `text`. Returns nil for malformed input.
    init?(identifier: UInt64, text: String) {
        let fields = text.split(separator: " ", omittingEmptySubsequences: false)
        guard fields.count == 5, let index = UInt64(fields[0]), let term = UInt64(fields[1]),
            let size = UInt64(fields[2]), let synced = UInt64(fields[4]), synced <= size
        else { return nil }
        var digest: [UInt8] = []
        var high: UInt8?
        for character in fields[3].utf8 {
            guard let digit = Self.digits.firstIndex(of: character) else { return nil }
            if let first = high { digest.append(first << 4 | UInt8(digit)) }
            high = high == nil ? UInt8(digit) : nil
        }
        guard high == nil else { return nil }
        self.init(
            identifier: identifier,
            content: SnapshotContent(index: index, term: term, sizeBytes: size, sha256: digest), syncedBytes: synced)
    }
}

extension StoreDirectory {
    func incomingStatePath(_ identifier: UInt64) -> String { incomingPath(identifier) + incomingStateSuffix }

    /// Returns the partially received snapshots that can be resumed.
    private func usableIncoming() throws(StoreError) -> [IncomingState] {
        var found: [IncomingState] = []
        for name in try files.names(in: path) {
            guard let identifier = incomingIdentifier(ofStateFile: name) else { continue }
            guard let state = try readIncoming(identifier), state.syncedBytes > 0,
                try files.exists(incomingPath(identifier)),
                try files.size(incomingPath(identifier)) >= state.syncedBytes
            else { continue }
            found.append(state)
        }
        return found
    }

    private func readIncoming(_ identifier: UInt64) throws(StoreError) -> IncomingState? {
        let path = incomingStatePath(identifier)
        do {
            let text = try ChecksummedLine.decode(
                try files.read(path, bytesMax: 512), path: path, expected: "a snapshot")
            return IncomingState(identifier: identifier, text: text)
        } catch {
            // A corrupt or unreadable state file only means that the snapshot is transferred again.
            return nil
        }
    }

    func writeIncoming(_ state: IncomingState) throws(StoreError) {
        try files.replace(
            incomingStatePath(state.identifier), with: ChecksummedLine.encode(state.text), directory: path)
    }

    /// Looks for a partial download of `content`, renames it to `identifier`, and removes all other incoming files.
    func beginIncoming(_ identifier: UInt64, content: SnapshotContent) throws(StoreError) -> IncomingState {
        let found = try usableIncoming().first { $0.content == content }
        try removeIncoming(keeping: found?.identifier)
        guard var state = found else {
            return IncomingState(identifier: identifier, content: content, syncedBytes: 0)
        }
        guard state.identifier != identifier else { return state }
        // Rename the data file first. After a crash at this point the data and state files no longer match, and the
        // next scan removes both.
        let old = state.identifier
        try files.move(incomingPath(old), to: incomingPath(identifier))
        state.identifier = identifier
        try writeIncoming(state)
        try files.remove(incomingStatePath(old))
        return state
    }

    /// Removes incoming snapshots at startup, except for the newest one that is ahead of the applied index.
    func removeStaleIncoming(appliedIndex: UInt64) throws(StoreError) {
        let newest = try usableIncoming().filter { $0.content.index > appliedIndex }
            .max { $0.content.index < $1.content.index }
        try removeIncoming(keeping: newest?.identifier)
    }

    func removeIncoming(keeping identifier: UInt64?) throws(StoreError) {
        let kept = identifier.map { [incomingName($0), incomingName($0) + incomingStateSuffix] } ?? []
        for name in try files.names(in: path) where isIncomingName(name) && !kept.contains(name) {
            try files.remove(path + "/" + name)
        }
    }
}

extension MemoryStore {
    /// Starts or resumes receiving a snapshot. Call it on the background queue.
    /// - Returns: the number of bytes that are already durable, which is the offset to resume from.
    public func beginIncoming(identifier: UInt64, content: SnapshotContent) throws(StoreError) -> UInt64 {
        let state = try directory.beginIncoming(identifier, content: content)
        incoming.withLock { $0 = state }
        return state.syncedBytes
    }

    /// Removes all incoming snapshot files. Call it on the background queue.
    public func discardAllIncoming() {
        incoming.withLock { $0 = nil }
        // A failure only wastes disk space, and the next call tries again.
        try? directory.removeIncoming(keeping: nil)
    }

    /// Writes one chunk of an incoming snapshot. Offset 0 truncates the file first. The file is synced every
    /// `incomingSyncBytes` and after the last chunk.
    public func writeIncoming(identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]) throws(StoreError) {
        var state = incoming.withLock { $0 }
        if offset == 0, let begun = state, begun.syncedBytes > 0 {
            // Remove the state file before truncating the data, so that it never claims bytes that no longer exist.
            try files.remove(directory.incomingStatePath(begun.identifier))
            try files.syncDirectory(directory.path)
            state?.syncedBytes = 0
        }
        let path = incomingSnapshotPath(identifier: identifier)
        if let total = state?.content.sizeBytes {
            // Check the free space for every chunk, because other programs may be using up the disk.
            try files.requireFreeSpace(
                total - min(total, offset), marginBytes: options.snapshotMarginBytes + directory.growth.pendingBytes,
                in: directory.path,
                doing: "receive a snapshot of \(total) bytes")
        }
        try files.writeChunk(path, atBytes: offset, bytes)
        guard var current = state, current.identifier == identifier else { return }
        let end = offset + UInt64(bytes.count)
        if end >= current.syncedBytes + options.incomingSyncBytes || end == current.content.sizeBytes {
            try files.syncFile(path)
            current.syncedBytes = end
            try directory.writeIncoming(current)
        }
        let written = current
        incoming.withLock { $0 = written }
    }
}
