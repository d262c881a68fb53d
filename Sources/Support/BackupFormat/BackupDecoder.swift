import MnemeCrypto
import TextFormats

/// Verifies a backup as a stream of chunks of any size, and extracts the database from it.
///
/// It buffers only the manifest, so a backup can be read from a socket or a pipe. The extracted bytes must not be
/// trusted until `finish` has returned.
public struct BackupDecoder {
    private static let manifestBytesMax = 1 << 20

    /// The manifest, which is available after the first few kilobytes have been consumed.
    public private(set) var manifest: BackupManifest?
    public private(set) var consumedBytes = 0
    /// The size of the complete backup, or nil until the manifest has been read.
    public var totalBytes: Int? {
        // The optimiser of Swift 6.3.1 crashes when it inlines this into another module.
        @inline(never) get { frame?.totalBytes }
    }

    private var frame: BackupFrame?
    /// The bytes consumed so far, up to the end of the manifest.
    private var leadingBytes: [UInt8] = []
    private let hash = SHA256Digest()

    public init() {}

    /// Verifies the next chunk of the backup.
    /// - Returns: The part of `chunk` that belongs to the database.
    public mutating func consume(_ chunk: ArraySlice<UInt8>) throws(BackupError) -> ArraySlice<UInt8> {
        var rest = chunk
        if frame == nil { try consumeManifest(from: &rest) }
        guard let frame else { return [] }
        let stateEnd = frame.totalBytes - frame.tail.count
        let head = next(of: &rest, until: frame.head.count)
        try compare(head, frame.head, at: 0, "the header of its database")
        let state = next(of: &rest, until: stateEnd)
        state.withUnsafeBytes { hash.add($0) }
        let tail = next(of: &rest, until: frame.totalBytes)
        try compare(tail, frame.tail, at: stateEnd, "its manifest or the checksum list at its end")
        guard rest.isEmpty else { throw .damaged("it has extra data after its end at byte \(frame.totalBytes)") }
        return state
    }

    /// Ends the stream, and checks that the backup is complete and its database has the expected checksum.
    /// - Returns: The manifest of the verified backup.
    public func finish() throws(BackupError) -> BackupManifest {
        guard let manifest, consumedBytes == totalBytes else {
            if manifest == nil { try checkFileType() }
            throw .truncated(bytes: consumedBytes, wholeBytes: totalBytes)
        }
        let found = hexadecimal(hash.finish())
        guard found == manifest.stateSHA256 else {
            throw .damaged("the SHA-256 of its database is \(found), but its manifest lists \(manifest.stateSHA256)")
        }
        return manifest
    }

    /// Removes and returns the bytes of `rest` that lie before the backup offset `end`.
    private mutating func next(of rest: inout ArraySlice<UInt8>, until end: Int) -> ArraySlice<UInt8> {
        let part = rest.prefix(max(0, end - consumedBytes))
        rest = rest.dropFirst(part.count)
        consumedBytes += part.count
        return part
    }

    /// - Parameters:
    ///   - part: The bytes that were consumed last.
    ///   - offset: The offset of `expected` in the backup.
    private func compare(
        _ part: ArraySlice<UInt8>, _ expected: [UInt8], at offset: Int, _ partName: String
    ) throws(BackupError) {
        guard part.isEmpty || expected[..<(consumedBytes - offset)].suffix(part.count) == part else {
            throw .damaged("\(partName) has been altered")
        }
    }

    private mutating func consumeManifest(from rest: inout ArraySlice<UInt8>) throws(BackupError) {
        let header = next(of: &rest, until: TarHeader.blockBytes)
        leadingBytes += header
        guard consumedBytes >= TarHeader.blockBytes else { return }
        try checkFileType()
        guard let bytes = TarHeader.size(in: leadingBytes), bytes <= Self.manifestBytesMax else {
            throw .damaged("the header of its manifest has no valid size")
        }
        let content = next(of: &rest, until: TarHeader.blockBytes + bytes)
        leadingBytes += content
        guard consumedBytes == TarHeader.blockBytes + bytes else { return }
        let written = Array(leadingBytes[TarHeader.blockBytes...])
        let manifest = try BackupManifest(parsing: written)
        let frame = BackupFrame(manifest, written: written)
        try compare(leadingBytes[...], frame.head, at: 0, "its manifest or the manifest's header")
        self.manifest = manifest
        self.frame = frame
    }

    /// Checks that the file starts like a backup. Otherwise the error identifies the file types that are often passed
    /// by mistake.
    private func checkFileType() throws(BackupError) {
        let name = Array(BackupFrame.manifestName.utf8) + [0]
        guard !leadingBytes.starts(with: name), !name.starts(with: leadingBytes) else { return }
        let compressors: KeyValuePairs<String, [UInt8]> = [
            "gzip": [0x1f, 0x8b], "zstd": [0x28, 0xb5, 0x2f, 0xfd], "xz": [0xfd, 0x37, 0x7a, 0x58, 0x5a],
            "bzip2": Array("BZh".utf8), "lz4": [0x04, 0x22, 0x4d, 0x18],
        ]
        if let compressor = compressors.first(where: { leadingBytes.starts(with: $0.value) })?.key {
            throw .foreign(
                "it is compressed. Pipe '\(compressor) -dc FILE' into this command, with - in place of the file")
        }
        if leadingBytes.starts(with: "SQLite format 3".utf8) {
            throw .foreign("it is a SQLite database. To load a v0.6.3 database, use 'mneme import FILE'")
        }
        if leadingBytes.starts(with: #"{"error""#.utf8) {
            throw .foreign("it is an error response from a node")
        }
        if leadingBytes.first == UInt8(ascii: "{") {
            throw .foreign("it looks like JSON. To load an export, use 'mneme import FILE'")
        }
        if TarHeader.isHeader(leadingBytes) {
            throw .foreign(
                """
                it is a tar archive that does not begin with \(BackupFrame.manifestName). If it contains a data \
                directory, unpack it and pass the directory to 'mneme restore --from'
                """
            )
        }
        throw .foreign("it does not have the format that 'mneme backup' writes")
    }
}
