/// The client certificates that a server accepts, identified by their SHA-256 fingerprints.
///
/// The file has the format of ai-memory v0.6.3. Only the fingerprint is checked: a listed certificate is accepted even
/// if it has expired, and regardless of its issuer.
public struct CertificateAllowlist: Sendable {
    private static let digestBytes = 32

    private let fingerprints: Set<[UInt8]>

    public var count: Int { fingerprints.count }

    /// Reads the allowlist from a file.
    /// - Throws: `TLSError.unusable` if the file is unreadable, has an invalid line, or lists no fingerprints.
    public init(file: String) throws(TLSError) {
        let bytes: [UInt8]
        do throws(TextFile.Problem) { bytes = try TextFile.read(file) } catch {
            throw .unusable("failed to read mTLS allowlist from \(file): \(error.reason)")
        }
        do throws(TLSError) { self = try Self(parsing: String(decoding: bytes, as: UTF8.self)) } catch {
            throw .unusable("\(error) (in \(file))")
        }
        guard count > 0 else {
            throw .unusable(
                "mTLS allowlist \(file) is empty — refuse to start rather than silently accept all peers")
        }
    }

    /// Parses one fingerprint per line: an optional `sha256:` prefix, 64 hex digits with colons allowed anywhere, and
    /// an optional comment that starts with `#`.
    public init(parsing text: String) throws(TLSError) {
        var fingerprints: Set<[UInt8]> = []
        var number = 0
        // Split on Unicode scalars, because CRLF is a single `Character`.
        for line in text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false) {
            number += 1
            if let fingerprint = try Self.fingerprint(Self.trimmed(line.prefix { $0 != "#" }), line: number) {
                fingerprints.insert(fingerprint)
            }
        }
        self.fingerprints = fingerprints
    }

    /// - Parameter fingerprint: SHA-256 of the certificate's DER bytes.
    public func contains(_ fingerprint: [UInt8]) -> Bool { fingerprints.contains(fingerprint) }

    private typealias Line = String.UnicodeScalarView.SubSequence

    private static func trimmed(_ line: Line) -> Line {
        var line = line
        while line.first?.properties.isWhitespace == true { line.removeFirst() }
        while line.last?.properties.isWhitespace == true { line.removeLast() }
        return line
    }

    /// - Returns: Nil for an empty line.
    private static func fingerprint(_ text: Line, line: Int) throws(TLSError) -> [UInt8]? {
        guard !text.isEmpty else { return nil }
        let prefix = "sha256:".unicodeScalars
        let digits = text.starts(with: prefix) ? text.dropFirst(prefix.count) : text
        var nibbles: [UInt8] = []
        for scalar in digits where scalar != ":" {
            guard let nibble = nibble(scalar) else {
                throw .unusable("mTLS allowlist line \(line): unexpected character \(quoted(scalar))")
            }
            nibbles.append(nibble)
        }
        guard nibbles.count == 2 * digestBytes else {
            throw .unusable(
                "mTLS allowlist line \(line): expected 64 hex chars (optionally with `:` separators), "
                    + "got \(nibbles.count)")
        }
        return (0..<digestBytes).map { nibbles[2 * $0] << 4 | nibbles[2 * $0 + 1] }
    }

    private static func nibble(_ scalar: Unicode.Scalar) -> UInt8? {
        switch scalar {
        case "0"..."9": UInt8(scalar.value - 0x30)
        case "a"..."f": UInt8(scalar.value - 0x61 + 10)
        case "A"..."F": UInt8(scalar.value - 0x41 + 10)
        default: nil
        }
    }

    /// Quotes a character for an error message, escaping it if it is not printable.
    private static func quoted(_ scalar: Unicode.Scalar) -> String {
        "'\(scalar.escaped(asASCII: false))'"
    }
}
