import MnemeCrypto
import TextFormats

/// Checks a backup while its bytes pass, in pieces of any size, and picks out those of the database.
///
/// It holds the manifest and no more, so a backup may come from a socket or a pipe. Nothing that it has handed out may be
/// trusted before `finish` has returned.
public struct BackupDecoder {
    private static let manifestBytesMax = 1 << 20

    /// It is known once the first few kilobytes were taken.
    public private(set) var manifest: BackupManifest?
    public private(set) var takenBytes = 0
    public var wholeBytes: Int? { frame?.wholeBytes }

    private var frame: BackupFrame?
    /// What came before the end of the manifest.
    private var beginning: [UInt8] = []
    private let hash = SHA256Digest()

    public init() {}

    /// - Returns: the part of `piece` that belongs to the database.
    public mutating func take(_ piece: ArraySlice<UInt8>) throws(BackupError) -> ArraySlice<UInt8> {
        var rest = piece
        if frame == nil { try takeManifest(from: &rest) }
        guard let frame else { return [] }
        let stateEnd = frame.wholeBytes - frame.tail.count
        let head = next(of: &rest, until: frame.head.count)
        try compare(head, frame.head, at: 0, "the header of its database")
        let state = next(of: &rest, until: stateEnd)
        state.withUnsafeBytes { hash.add($0) }
        let tail = next(of: &rest, until: frame.wholeBytes)
        try compare(tail, frame.tail, at: stateEnd, "its manifest, or the list of checksums at its end,")
        guard rest.isEmpty else { throw .damaged("it goes on after its end at byte \(frame.wholeBytes)") }
        return state
    }

    /// Says that no more bytes come.
    /// - Returns: the manifest of a backup in which every byte is as it was written.
    public func finish() throws(BackupError) -> BackupManifest {
        guard let manifest, takenBytes == wholeBytes else {
            if manifest == nil { try requireOwnBeginning() }
            throw .truncated(bytes: takenBytes, wholeBytes: wholeBytes)
        }
        let found = hexadecimal(hash.finish())
        guard found == manifest.stateSHA256 else {
            throw .damaged("its database has the SHA-256 \(found), and its manifest says \(manifest.stateSHA256)")
        }
        return manifest
    }

    /// Takes from `rest` what lies before the offset `end` of the backup.
    private mutating func next(of rest: inout ArraySlice<UInt8>, until end: Int) -> ArraySlice<UInt8> {
        let part = rest.prefix(max(0, end - takenBytes))
        rest = rest.dropFirst(part.count)
        takenBytes += part.count
        return part
    }

    /// - Parameters:
    ///   - part: the bytes that were taken last.
    ///   - offset: where `expected` begins in the backup.
    private func compare(
        _ part: ArraySlice<UInt8>, _ expected: [UInt8], at offset: Int, _ what: String
    ) throws(BackupError) {
        guard part.isEmpty || expected[..<(takenBytes - offset)].suffix(part.count) == part else {
            throw .damaged("\(what) is not as it was written")
        }
    }

    private mutating func takeManifest(from rest: inout ArraySlice<UInt8>) throws(BackupError) {
        let header = next(of: &rest, until: TarHeader.blockBytes)
        beginning += header
        guard takenBytes >= TarHeader.blockBytes else { return }
        try requireOwnBeginning()
        guard let bytes = TarHeader.size(in: beginning), bytes <= Self.manifestBytesMax else {
            throw .damaged("the header of its manifest has no valid size")
        }
        let content = next(of: &rest, until: TarHeader.blockBytes + bytes)
        beginning += content
        guard takenBytes == TarHeader.blockBytes + bytes else { return }
        let written = Array(beginning[TarHeader.blockBytes...])
        let manifest = try BackupManifest(parsing: written)
        let frame = BackupFrame(manifest, written: written)
        try compare(beginning[...], frame.head, at: 0, "its manifest, or the header of it,")
        self.manifest = manifest
        self.frame = frame
    }

    /// Names the files that people are likely to hand over in place of a backup.
    private func requireOwnBeginning() throws(BackupError) {
        let name = Array(BackupFrame.manifestName.utf8) + [0]
        guard !beginning.starts(with: name), !name.starts(with: beginning) else { return }
        let packers: KeyValuePairs<String, [UInt8]> = [
            "gzip": [0x1f, 0x8b], "zstd": [0x28, 0xb5, 0x2f, 0xfd], "xz": [0xfd, 0x37, 0x7a, 0x58, 0x5a],
            "bzip2": Array("BZh".utf8), "lz4": [0x04, 0x22, 0x4d, 0x18],
        ]
        if let packer = packers.first(where: { beginning.starts(with: $0.value) })?.key {
            throw .foreign("it is compressed. Pipe '\(packer) -dc FILE' into this command, with - in place of the file")
        }
        if beginning.starts(with: "SQLite format 3".utf8) {
            throw .foreign("it is a SQLite database. One of v0.6.3 comes in by 'mneme import FILE'")
        }
        if beginning.starts(with: #"{"error""#.utf8) {
            throw .foreign("it is an error message that a node sent in place of one")
        }
        if beginning.first == UInt8(ascii: "{") {
            throw .foreign("it looks like JSON. An export comes in by 'mneme import FILE'")
        }
        if TarHeader.isHeader(beginning) {
            throw .foreign(
                "it is an archive that does not begin with \(BackupFrame.manifestName). If it holds a data directory, "
                    + "unpack it and give that to 'mneme restore --from'")
        }
        throw .foreign("it does not begin like a file of 'mneme backup'")
    }
}
