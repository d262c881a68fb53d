import COpenSSL

/// When handshakes begin to refuse this side's certificate because of its dates. Times are seconds since 1970.
///
/// Among several matching issuers, OpenSSL takes one that is valid at the time of the verification
/// (openssl-verification-options(1), "Certification Path Building"). The chain therefore depends on the time.
extension TLSContext {
    /// Returns the certificate whose expiry makes handshakes fail, or has done so by `now`. A CA does not count if its
    /// renewal takes over. Nil for a client without a certificate.
    public func firstToExpire(at now: Int64) -> CertificateInfo? {
        var first = chain(at: now).min { $0.notAfter < $1.notAfter }
        while let end = first?.notAfter, end >= now, hasValidDates(at: end + 1) {
            first = chain(at: end + 1).min { $0.notAfter < $1.notAfter }
        }
        return first
    }

    /// Whether a handshake at that time accepts the dates of this side's certificate and of its CAs.
    public func hasValidDates(at time: Int64) -> Bool {
        chain(at: time).allSatisfy { $0.notBefore <= time && time <= $0.notAfter }
    }

    /// Returns the certificates on which a handshake at that time depends, beginning with this side's own.
    private func chain(at time: Int64) -> [CertificateInfo] {
        guard let own = SSL_CTX_get0_certificate(pointer) else { return [] }
        let found = withVerification(of: own, ownChain) { check -> [CertificateInfo] in
            X509_STORE_CTX_set_time(check, 0, Int(time))
            // A failed verification also leaves the chain that it has built.
            X509_verify_cert(check)
            let stack = X509_STORE_CTX_get0_chain(check)
            let count = max(0, OPENSSL_sk_num(stack))
            var issuers = (0..<count).dropFirst().compactMap { OpaquePointer(OPENSSL_sk_value(stack, $0)) }
            if X509_STORE_CTX_get_num_untrusted(check) >= count {
                // The chain reaches none of this context's CAs, so it is unknown where a client's trust begins. A client
                // has its own copy of a root, and whatever follows the first intermediate may be a cross-signature.
                issuers = issuers.prefix(1).filter { X509_self_signed($0, 0) != 1 }
            }
            return issuers.map { CertificateInfo($0) }
        }
        return [CertificateInfo(own)] + (found ?? [])
    }
}
