import JSON
import MnemeCrypto
import TextFormats

/// All bytes of a backup but those of its database.
///
/// A backup is a tar archive of `manifest.json`, `state.db` and `SHA256SUMS`, so that it can be read and checked without
/// this program. The manifest decides every byte around the database, which lets a reader compare them all.
public struct BackupFrame: Sendable {
    static let manifestName = "manifest.json"
    private static let stateName = "state.db"

    /// What stands before the database.
    public let head: [UInt8]
    /// What stands behind it.
    public let tail: [UInt8]
    /// The size of the whole backup.
    public let wholeBytes: Int

    public init(_ manifest: BackupManifest) {
        self.init(manifest, written: JSONValue.object(manifest.document).encoded() + [UInt8(ascii: "\n")])
    }

    /// - Parameter written: the manifest as the file has it, which may be with fields of a later build.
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
        wholeBytes = head.count + manifest.stateBytes + tail.count
    }
}

/// The block in front of a file in a ustar archive (POSIX, `pax`).
enum TarHeader {
    static let blockBytes = 512
    static let end = [UInt8](repeating: 0, count: 2 * blockBytes)
    private static let sizeField = 124..<136
    private static let checksumField = 148..<156
    private static let magicOffset = 257

    /// The file belongs to whoever unpacks it, and only they may read it.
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
        // While the checksum is computed its own field counts as blanks.
        put(repeatElement(UInt8(ascii: " "), count: checksumField.count), at: checksumField.lowerBound)
        put("0".utf8, at: 156)
        put("ustar\u{0}00".utf8, at: magicOffset)
        put(field(block.reduce(0) { $0 + Int64($1) }, width: 7), at: checksumField.lowerBound)
        return block
    }

    /// Octal digits and a zero byte. From 8 GiB on a size does not fit so, and is written in base 256 as GNU tar does.
    private static func field(_ value: Int64, width: Int) -> [UInt8] {
        let digits = Array(String(value, radix: 8).utf8)
        guard digits.count < width else {
            return [0x80] + (0..<width - 1).reversed().map { UInt8(truncatingIfNeeded: value >> (8 * $0)) }
        }
        return [UInt8](repeating: UInt8(ascii: "0"), count: width - 1 - digits.count) + digits + [0]
    }

    /// The size of a small file; nil when the field holds none.
    static func size(in block: [UInt8]) -> Int? {
        UInt(String(decoding: block[sizeField].dropLast(), as: UTF8.self), radix: 8).map { Int($0) }
    }

    static func isHeader(_ block: [UInt8]) -> Bool { block.dropFirst(magicOffset).starts(with: "ustar".utf8) }

    static func padding(after bytes: Int) -> [UInt8] {
        [UInt8](repeating: 0, count: (blockBytes - bytes % blockBytes) % blockBytes)
    }
}
