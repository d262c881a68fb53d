import COpenSSL
import Foundation

/// A certificate authority (CA) that generates P-256 keys and issues certificates as PEM text. It writes no files.
public final class CertificateAuthority {
    /// The kind of party that a certificate is issued to.
    public enum Holder: Hashable, Sendable {
        /// A node. `numbers` are its node IDs, and `hosts` are the names and addresses at which clients reach it.
        case node(numbers: [UInt64], hosts: [String])
        case client
    }
    /// A certificate and its private key, both as PEM text.
    public struct Issued: Sendable {
        public var certificate: [UInt8]
        public var key: [UInt8]
    }
    /// A validity period, in seconds since 1970.
    public typealias Validity = ClosedRange<Int64>
    private typealias Extension = (id: Int32, value: String)

    private static let namePrefix = "Mneme authority "
    private let certificate: PEMFile.Certificate
    private let key: OpaquePointer

    /// Creates a new CA. Its name is unique, so that one file can hold both an old and a new CA certificate.
    public init(valid: Validity) throws(TLSError) {
        certificate = try Self.emptyCertificate(
            named: Self.namePrefix + String(UInt64.random(in: .min ... .max), radix: 16))
        key = try Self.newKey()
        try Self.check(X509_set_pubkey(certificate.pointer, key))
        let extensions: [Extension] = [
            (NID_basic_constraints, "critical,CA:TRUE,pathlen:0"), (NID_key_usage, "critical,keyCertSign,cRLSign"),
            (NID_subject_key_identifier, "hash"),
        ]
        try sign(certificate, adding: extensions, valid: valid)
    }

    /// Loads an existing CA from PEM files, and checks that the key matches the certificate.
    public init(certificateFile: String, keyFile: String) throws(TLSError) {
        certificate = try PEMFile.certificates(certificateFile, role: "TLS CA cert")[0]
        key = try PEMFile.privateKey(keyFile, role: "the CA key")
        guard X509_check_private_key(certificate.pointer, key) == 1 else {
            throw .unusable("key \(keyFile) does not match CA certificate \(certificateFile): \(OpenSSLErrors.take())")
        }
    }

    deinit { EVP_PKEY_free(key) }

    public var info: CertificateInfo { CertificateInfo(certificate.pointer) }

    /// Returns the CA's own certificate and private key.
    public func own() throws(TLSError) -> Issued { try Self.text(certificate, key) }

    /// Returns this CA's certificate, followed by the other CA certificates in `file` if that file exists.
    public func bundle(keeping file: String) throws(TLSError) -> [UInt8] {
        var bytes = try own().certificate
        guard access(file, F_OK) == 0 else { return bytes }
        let listed = try PEMFile.certificates(file, role: "TLS CA cert")
        defer { withExtendedLifetime(listed) { ERR_clear_error() } }
        for other in listed where X509_check_private_key(other.pointer, key) != 1 {
            bytes += try Self.text(other, key).certificate
        }
        return bytes
    }

    /// Re-signs the CA certificate with a new validity period. Name and key are unchanged, so holders of the previous
    /// CA file still accept the same certificates.
    /// - Returns: False if Mneme did not create this CA, in which case it is left unchanged.
    public func extend(valid: Validity) throws(TLSError) -> Bool {
        guard info.commonName?.hasPrefix(Self.namePrefix) == true else { return false }
        try sign(certificate, adding: [], valid: valid)
        return true
    }

    /// Generates a key and issues a certificate for it, with `name` as the common name.
    public func issue(_ name: String, to holder: Holder, valid: Validity) throws(TLSError) -> Issued {
        var extensions: [Extension] = [(NID_ext_key_usage, holder == .client ? "clientAuth" : "serverAuth,clientAuth")]
        if case .node(let numbers, let hosts) = holder {
            var names = numbers.map { "URI:\(CertificateInfo.nodePrefix)\($0)" }
            for host in hosts {
                let name = try Self.alternativeName(host)
                if !names.contains(name) { names.append(name) }
            }
            extensions.append((NID_subject_alt_name, names.joined(separator: ",")))
        }
        return try complete(Self.emptyCertificate(named: name), adding: extensions, valid: valid)
    }

    /// Whether the certificate in `file` is from this CA, is valid now, and has every id and host of the holder.
    public func hasIssued(_ file: String, to holder: Holder) throws(TLSError) -> Bool {
        let certificate = try PEMFile.certificates(file, role: "TLS cert")[0]
        defer { withExtendedLifetime(certificate) { ERR_clear_error() } }
        let info = CertificateInfo(certificate.pointer)
        guard X509_verify(certificate.pointer, key) == 1, info.validityProblem == nil else { return false }
        guard case .node(let numbers, let hosts) = holder else { return true }
        return Set(numbers).isSubset(of: info.nodes(in: nil))
            && hosts.allSatisfy { host in
                X509_check_host(certificate.pointer, host, 0, 0, nil) == 1
                    || X509_check_ip_asc(certificate.pointer, host, 0) == 1
            }
    }

    /// Issues a certificate for a new key, with the same names and key usages as the certificate in `file`.
    public func renew(_ file: String, valid: Validity) throws(TLSError) -> Issued {
        let old = try PEMFile.certificates(file, role: "TLS cert")[0]
        defer { withExtendedLifetime(old) { ERR_clear_error() } }
        // Without this check, anyone who can write that file could get any name signed.
        guard X509_verify(old.pointer, key) == 1, let name = CertificateInfo(old.pointer).commonName else {
            throw .unusable("TLS cert \(file) was not issued by this CA; renew it with the CA that issued it")
        }
        let fresh = try Self.emptyCertificate(named: name)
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
        // Strict clients require both the subject and the authority key identifier. A CA without a key
        // identifier is identified by its issuer and serial number.
        let common: [Extension] = [
            (NID_basic_constraints, "critical,CA:FALSE"), (NID_key_usage, "critical,digitalSignature"),
            (NID_subject_key_identifier, "hash"), (NID_authority_key_identifier, "keyid,issuer"),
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
        // EdDSA hashes the message itself, and rejects a digest.
        let isEdDSA = EVP_PKEY_is_a(key, "ED25519") == 1 || EVP_PKEY_is_a(key, "ED448") == 1
        try Self.check(X509_sign(subject, key, isEdDSA ? nil : EVP_sha256()))
    }

    /// Formats a host as a subject alternative name. OpenSSL parses these from a list, so the host must not contain
    /// separators.
    private static func alternativeName(_ host: String) throws(TLSError) -> String {
        let problem = TLSError.unusable("'\(host)' is not a host name or IP address; give it without scheme and port")
        let parsed: PeerName
        do { parsed = try PeerName(host) } catch { throw problem }
        guard case .name(let name) = parsed else { return "IP:" + host.filter { $0 != "[" && $0 != "]" } }
        guard name.allSatisfy({ $0.isLetter || $0.isNumber || "-._*".contains($0) }) else { throw problem }
        return "DNS:" + name
    }

    private static func emptyCertificate(named name: String) throws(TLSError) -> PEMFile.Certificate {
        guard let pointer = X509_new() else { throw .failed(OpenSSLErrors.take()) }
        let certificate = PEMFile.Certificate(pointer)
        try check(X509_set_version(pointer, Int(X509_VERSION_3)))
        try check(X509_NAME_add_entry_by_txt(X509_get_subject_name(pointer), "CN", MBSTRING_UTF8, name, -1, -1, 0))
        return certificate
    }

    /// Generates a P-256 key, which the caller must free.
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
