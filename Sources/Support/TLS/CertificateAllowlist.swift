/// The client certificates that a server lets in, each by the SHA-256 of its bytes.
///
/// The file has the format of v0.6.3. Only the fingerprint counts: a listed certificate is accepted even if it has
/// expired, and whoever signed it.
public struct CertificateAllowlist: Sendable {
    private static let digestBytes = 32

    private let fingerprints: Set<[UInt8]>

    public var count: Int { fingerprints.count }

    /// - Throws: `TLSError.unusable` when the file cannot be read, has a line that means nothing, or lists nobody.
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

    /// One fingerprint a line: 64 hex digits, with colons anywhere, after an optional `sha256:`, before an optional
    /// comment that begins with `#`.
    public init(parsing text: String) throws(TLSError) {
        var fingerprints: Set<[UInt8]> = []
        var number = 0
        // Scalars, because a carriage return and the line feed behind it are a single Character.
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

    /// - Returns: nil for a line that says nothing.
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

    /// A character that cannot be seen is named by its number.
    private static func quoted(_ scalar: Unicode.Scalar) -> String {
        "'\(scalar.escaped(asASCII: false))'"
    }
}
