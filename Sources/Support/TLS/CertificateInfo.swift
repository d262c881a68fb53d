import COpenSSL
import Foundation
import TextFormats

/// The fields of a certificate that Mneme uses. Reading them does not verify the certificate.
public struct CertificateInfo: Hashable, Sendable {
    static let nodePrefix = "urn:mneme:node:"

    /// The SHA-256 of the DER bytes.
    public var fingerprint: [UInt8]
    /// The subject's common name. Nil unless the subject has exactly one, free of control characters.
    public var commonName: String?
    /// The first and the last second of the validity period, in seconds since 1970.
    public var notBefore: Int64
    public var notAfter: Int64
    /// The URIs among the subject alternative names.
    var uris: [String] = []

    /// Reads the first certificate of a PEM file.
    public init(file: String) throws(TLSError) {
        let chain = try PEMFile.certificates(file, role: "TLS cert")
        defer { withExtendedLifetime(chain) {} }
        self.init(chain[0].pointer)
    }

    /// Reads all certificates of a PEM file, which are at least one.
    public static func all(in file: String) throws(TLSError) -> [CertificateInfo] {
        let certificates = try PEMFile.certificates(file, role: "TLS cert")
        defer { withExtendedLifetime(certificates) {} }
        return certificates.map { CertificateInfo($0.pointer) }
    }

    init(_ certificate: OpaquePointer) {
        var digest = [UInt8](repeating: 0, count: Int(SHA256_DIGEST_LENGTH))
        fingerprint = X509_digest(certificate, EVP_sha256(), &digest, nil) == 1 ? digest : []
        notBefore = Self.seconds(X509_get0_notBefore(certificate))
        notAfter = Self.seconds(X509_get0_notAfter(certificate))
        let subject = X509_get_subject_name(certificate)
        let index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1)
        if index >= 0, X509_NAME_get_index_by_NID(subject, NID_commonName, index) < 0 {
            commonName = Self.text(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)))
        }
        guard let names = OpaquePointer(X509_get_ext_d2i(certificate, NID_subject_alt_name, nil, nil)) else { return }
        defer { GENERAL_NAMES_free(names) }
        for index in 0..<OPENSSL_sk_num(names) {
            let name = OPENSSL_sk_value(names, index).assumingMemoryBound(to: GENERAL_NAME.self).pointee
            if name.type == GEN_URI, let uri = Self.text(name.d.uniformResourceIdentifier) { uris.append(uri) }
        }
    }

    /// Returns the node IDs that the certificate is valid for. `urn:mneme:node:2` is node 2 of every cluster that
    /// trusts the CA. `urn:mneme:node:2:prod` is node 2 only of the cluster `prod` and of those restored from it, which
    /// matters when one CA serves several clusters.
    /// - Parameter cluster: The cluster name, or nil to match any cluster.
    public func nodes(in cluster: String?) -> [UInt64] {
        uris.compactMap { uri -> UInt64? in
            guard uri.hasPrefix(Self.nodePrefix) else { return nil }
            let rest = uri.dropFirst(Self.nodePrefix.count)
            let parts = rest.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            if let cluster, parts.count == 2 {
                guard let named = parts[1].removingPercentEncoding, RestoredName.matches(named, cluster: cluster)
                else { return nil }
            }
            return UInt64(parts[0])
        }
    }

    /// Explains why the certificate is not valid for this node, as a phrase to follow its name. Nil if it is valid.
    public func mismatch(node: UInt64, cluster: String) -> String? {
        guard !nodes(in: cluster).contains(node) else { return nil }
        let named = uris.filter { $0.hasPrefix(Self.nodePrefix) }.prefix(4).joined(separator: ", ")
        return "is not for node \(node) of cluster '\(cluster)': it names \(named.isEmpty ? "no node" : named)"
    }

    /// Explains why the certificate is expired or not yet valid, as a phrase to follow its name. Nil if it is valid
    /// now.
    public var validityProblem: String? {
        let now = Int64(time(nil))
        if now < notBefore { return "is not valid before \(Self.date(notBefore)); is this machine's clock right?" }
        return now > notAfter ? "expired at \(Self.date(notAfter))" : nil
    }

    /// Formats a Unix time as ISO 8601.
    public static func date(_ seconds: Int64) -> String { Date(timeIntervalSince1970: Double(seconds)).ISO8601Format() }

    private static func seconds(_ moment: UnsafePointer<ASN1_TIME>?) -> Int64 {
        var parts = tm()
        return ASN1_TIME_to_tm(moment, &parts) == 1 ? Int64(timegm(&parts)) : 0
    }

    /// Decodes a name, rejecting control characters: a NUL or a newline could spoof another name in a comparison or the
    /// log.
    private static func text(_ string: UnsafePointer<ASN1_STRING>?) -> String? {
        var start: UnsafeMutablePointer<UInt8>?
        let count = ASN1_STRING_to_UTF8(&start, string)
        defer { CRYPTO_free(start, nil, 0) }
        guard count > 0 else { return nil }
        let bytes = UnsafeBufferPointer(start: start, count: Int(count))
        return bytes.allSatisfy { $0 >= 0x20 && $0 != 0x7f } ? String(decoding: bytes, as: UTF8.self) : nil
    }
}
