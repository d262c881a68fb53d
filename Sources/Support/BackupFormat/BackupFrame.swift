import JSON
import MnemeCrypto
import TextFormats

/// The bytes of a backup file that surround its database.
///
/// A backup is a tar archive of `manifest.json`, `state.db` and `SHA256SUMS`, so that it can be read and verified with
/// standard tools. The manifest determines every byte around the database, so a reader can verify all of them.
public struct BackupFrame: Sendable {
    static let manifestName = "manifest.json"
    private static let stateName = "state.db"

    /// The bytes before the database: the manifest and the database's tar header.
    public let head: [UInt8]
    /// The bytes after the database: padding, the checksum list and the end-of-archive marker.
    public let tail: [UInt8]
    /// The size of the whole backup.
    public let totalBytes: Int

    /// Builds the frame for a new backup with this manifest.
    public init(_ manifest: BackupManifest) {
        self.init(manifest, written: JSONValue.object(manifest.document).encoded() + [UInt8(ascii: "\n")])
    }

    /// - Parameter written: The manifest's bytes in the file, which may include fields from a newer build.
    init(_ manifest: BackupManifest, written: [UInt8]) {
        func header(_ name: String, _ bytes: Int) -> [UInt8] {
            TarHeader.encode(name: name, bytes: bytes, seconds: manifest.createdSeconds)
        }
        func member(_ name: String, _ content: [UInt8]) -> [UInt8] {
            header(name, content.count) + content + TarHeader.padding(after: content.count)
        }
        let manifestSHA256 = hexadecimal(SHA256Digest.of(written))
        let sums = "\(manifestSHA256)  \(Self.manifestName)\n\(manifest.stateSHA256)  \(Self.stateName)\n"
        head = member(Self.manifestName, written) + header(Self.stateName, manifest.stateBytes)
        tail = TarHeader.padding(after: manifest.stateBytes) + member("SHA256SUMS", Array(sums.utf8)) + TarHeader.end
        totalBytes = head.count + manifest.stateBytes + tail.count
    }
}

/// The header block that precedes each file in a ustar archive (POSIX, `pax`).
enum TarHeader {
    static let blockBytes = 512
    static let end = [UInt8](repeating: 0, count: 2 * blockBytes)
    private static let sizeField = 124..<136
    private static let checksumField = 148..<156
    private static let magicOffset = 257

    /// Encodes a header with mode 0600 and no owner, so that only the user who unpacks the file can read it.
    static func encode(name: String, bytes: Int, seconds: Int64) -> [UInt8] {
        var block = [UInt8](repeating: 0, count: blockBytes)
        func put(_ content: some Collection<UInt8>, at offset: Int) {
            block.replaceSubrange(offset..<offset + content.count, with: content)
        }
        put(name.utf8, at: 0)
        put(field(0o600, width: 8), at: 100)
        for offset in [108, 116] { put(field(0, width: 8), at: offset) }
        put(field(Int64(bytes), width: sizeField.count), at: sizeField.lowerBound)
        put(field(max(0, seconds), width: 12), at: 136)
        // The checksum is computed with its own field filled with spaces.
        put(repeatElement(UInt8(ascii: " "), count: checksumField.count), at: checksumField.lowerBound)
        put("0".utf8, at: 156)
        put("ustar\u{0}00".utf8, at: magicOffset)
        put(field(block.reduce(0) { $0 + Int64($1) }, width: 7), at: checksumField.lowerBound)
        return block
    }

    /// Encodes a number as octal digits and a NUL. Sizes of 8 GiB or more do not fit, and use base 256 as in GNU tar.
    private static func field(_ value: Int64, width: Int) -> [UInt8] {
        let digits = Array(String(value, radix: 8).utf8)
        guard digits.count < width else {
            return [0x80] + (0..<width - 1).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        }
        return [UInt8](repeating: UInt8(ascii: "0"), count: width - 1 - digits.count) + digits + [0]
    }

    /// Returns the file size if the field is octal (below 8 GiB), otherwise nil.
    static func size(in block: [UInt8]) -> Int? {
        UInt(String(decoding: block[sizeField].dropLast(), as: UTF8.self), radix: 8).map { Int($0) }
    }

    static func isHeader(_ block: [UInt8]) -> Bool { block.dropFirst(magicOffset).starts(with: "ustar".utf8) }

    static func padding(after bytes: Int) -> [UInt8] {
        [UInt8](repeating: 0, count: (blockBytes - bytes % blockBytes) % blockBytes)
    }
}
