import COpenSSL
import Foundation

/// Makes keys on the curve P-256 and signs their certificates, as PEM text. It writes no files.
public final class CertificateAuthority {
    public enum Holder: Hashable, Sendable {
        /// `hosts` are the names and addresses by which clients reach the node.
        case node(numbers: [UInt64], hosts: [String])
        case client
    }
    public struct Issued: Sendable {
        public var certificate: [UInt8]
        public var key: [UInt8]
    }
    /// Seconds since 1970.
    public typealias Validity = ClosedRange<Int64>
    private typealias Extension = (id: Int32, value: String)

    private static let namePrefix = "Mneme authority "
    private let certificate: PEMFile.Certificate
    private let key: OpaquePointer

    /// A new authority. Its name is unique, so that a file can hold an old and a new one.
    public init(valid: Validity) throws(TLSError) {
        certificate = try Self.blank(named: Self.namePrefix + String(UInt64.random(in: .min ... .max), radix: 16))
        key = try Self.newKey()
        try Self.check(X509_set_pubkey(certificate.pointer, key))
        let extensions: [Extension] = [
            (NID_basic_constraints, "critical,CA:TRUE,pathlen:0"), (NID_key_usage, "critical,keyCertSign,cRLSign"),
            (NID_subject_key_identifier, "hash"),
        ]
        try sign(certificate, adding: extensions, valid: valid)
    }

    public init(certificateFile: String, keyFile: String) throws(TLSError) {
        certificate = try PEMFile.certificates(certificateFile, what: "TLS authority")[0]
        key = try PEMFile.privateKey(keyFile, what: "the authority's key")
        guard X509_check_private_key(certificate.pointer, key) == 1 else {
            throw .unusable("key \(keyFile) does not go with authority \(certificateFile): \(OpenSSLErrors.take())")
        }
    }

    deinit { EVP_PKEY_free(key) }

    public var facts: CertificateFacts { CertificateFacts(certificate.pointer) }

    public func own() throws(TLSError) -> Issued { try Self.text(certificate, key) }

    /// This authority's certificate, followed by the other authorities of `file` if that exists.
    public func bundle(keeping file: String) throws(TLSError) -> [UInt8] {
        var bytes = try own().certificate
        guard access(file, F_OK) == 0 else { return bytes }
        let listed = try PEMFile.certificates(file, what: "TLS authority")
        defer { withExtendedLifetime(listed) { ERR_clear_error() } }
        for other in listed where X509_check_private_key(other.pointer, key) != 1 {
            bytes += try Self.text(other, key).certificate
        }
        return bytes
    }

    /// Gives the authority new dates. Name and key stay, so whoever has the earlier file accepts the same certificates.
    /// - Returns: false for an authority that was not made here, which is left as it is.
    public func extend(valid: Validity) throws(TLSError) -> Bool {
        guard facts.commonName?.hasPrefix(Self.namePrefix) == true else { return false }
        try sign(certificate, adding: [], valid: valid)
        return true
    }

    public func issue(_ name: String, to holder: Holder, valid: Validity) throws(TLSError) -> Issued {
        var extensions: [Extension] = [(NID_ext_key_usage, holder == .client ? "clientAuth" : "serverAuth,clientAuth")]
        if case .node(let numbers, let hosts) = holder {
            var names = numbers.map { "URI:\(CertificateFacts.nodePrefix)\($0)" }
            for host in hosts {
                let name = try Self.alternativeName(host)
                if !names.contains(name) { names.append(name) }
            }
            extensions.append((NID_subject_alt_name, names.joined(separator: ",")))
        }
        return try complete(Self.blank(named: name), adding: extensions, valid: valid)
    }

    /// A certificate with the names and purposes of the one in `file`, for a new key.
    public func renew(_ file: String, valid: Validity) throws(TLSError) -> Issued {
        let old = try PEMFile.certificates(file, what: "TLS cert")[0]
        defer { withExtendedLifetime(old) { ERR_clear_error() } }
        // Otherwise whoever can put a file there gets any name signed.
        guard X509_verify(old.pointer, key) == 1, let name = CertificateFacts(old.pointer).commonName else {
            throw .unusable("TLS cert \(file) was not made by this authority; renew it where it was made")
        }
        let fresh = try Self.blank(named: name)
        for id in [NID_ext_key_usage, NID_subject_alt_name] {
            guard let kept = X509_get_ext(old.pointer, X509_get_ext_by_NID(old.pointer, id, -1)) else { continue }
            try Self.check(X509_add_ext(fresh.pointer, kept, -1))
        }
        return try complete(fresh, adding: [], valid: valid)
    }

    private func complete(
        _ fresh: PEMFile.Certificate, adding extensions: [Extension], valid: Validity
    ) throws(TLSError) -> Issued {
        let key = try Self.newKey()
        defer { EVP_PKEY_free(key) }
        try Self.check(X509_set_pubkey(fresh.pointer, key))
        // Clients that check strictly want both identifiers.
        let common: [Extension] = [
            (NID_basic_constraints, "critical,CA:FALSE"), (NID_key_usage, "critical,digitalSignature"),
            (NID_subject_key_identifier, "hash"), (NID_authority_key_identifier, "keyid"),
        ]
        try sign(fresh, adding: common + extensions, valid: valid)
        return try Self.text(fresh, key)
    }

    private func sign(_ signed: PEMFile.Certificate, adding extensions: [Extension], valid: Validity) throws(TLSError) {
        let subject = signed.pointer
        try Self.check(ASN1_INTEGER_set_uint64(X509_get_serialNumber(subject), .random(in: 1 ... .max)))
        try Self.check(X509_set_issuer_name(subject, X509_get_subject_name(certificate.pointer)))
        guard ASN1_TIME_set(X509_getm_notBefore(subject), Int(valid.lowerBound)) != nil,
            ASN1_TIME_set(X509_getm_notAfter(subject), Int(valid.upperBound)) != nil
        else { throw .failed(OpenSSLErrors.take()) }
        var context = X509V3_CTX()
        X509V3_set_ctx(&context, certificate.pointer, subject, nil, nil, 0)
        for (id, value) in extensions {
            guard let made = X509V3_EXT_nconf_nid(nil, &context, id, value) else { throw .failed(OpenSSLErrors.take()) }
            defer { X509_EXTENSION_free(made) }
            try Self.check(X509_add_ext(subject, made, -1))
        }
        try Self.check(X509_sign(subject, key, EVP_sha256()))
    }

    /// The result goes into a list that OpenSSL parses, so a host must not bring separators of its own.
    private static func alternativeName(_ host: String) throws(TLSError) -> String {
        let problem = TLSError.unusable("'\(host)' is no host name or IP address; give it without scheme and port")
        let parsed: PeerName
        do { parsed = try PeerName(host) } catch { throw problem }
        guard case .name(let name) = parsed else { return "IP:" + host.filter { $0 != "[" && $0 != "]" } }
        guard name.allSatisfy({ $0.isLetter || $0.isNumber || "-._*".contains($0) }) else { throw problem }
        return "DNS:" + name
    }

    private static func blank(named name: String) throws(TLSError) -> PEMFile.Certificate {
        guard let pointer = X509_new() else { throw .failed(OpenSSLErrors.take()) }
        let certificate = PEMFile.Certificate(pointer)
        try check(X509_set_version(pointer, Int(X509_VERSION_3)))
        try check(X509_NAME_add_entry_by_txt(X509_get_subject_name(pointer), "CN", MBSTRING_UTF8, name, -1, -1, 0))
        return certificate
    }

    /// The caller frees it.
    private static func newKey() throws(TLSError) -> OpaquePointer {
        let maker = EVP_PKEY_CTX_new_from_name(nil, "EC", nil)
        defer { EVP_PKEY_CTX_free(maker) }
        var made: OpaquePointer?
        guard EVP_PKEY_keygen_init(maker) == 1, EVP_PKEY_CTX_set_group_name(maker, "P-256") == 1,
            EVP_PKEY_generate(maker, &made) == 1, let made
        else { throw .failed(OpenSSLErrors.take()) }
        return made
    }

    private static func text(_ certificate: PEMFile.Certificate, _ key: OpaquePointer) throws(TLSError) -> Issued {
        guard let buffer = BIO_new(BIO_s_mem()) else { throw .failed(OpenSSLErrors.take()) }
        defer { BIO_free(buffer) }
        func written(_ result: Int32) throws(TLSError) -> [UInt8] {
            try check(result)
            var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(buffer))
            try check(BIO_read(buffer, &bytes, Int32(bytes.count)))
            return bytes
        }
        return Issued(
            certificate: try written(PEM_write_bio_X509(buffer, certificate.pointer)),
            key: try written(PEM_write_bio_PrivateKey(buffer, key, nil, nil, 0, nil, nil)))
    }

    private static func check(_ result: Int32) throws(TLSError) {
        guard result > 0 else { throw .failed(OpenSSLErrors.take()) }
    }
}
