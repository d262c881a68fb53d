/// The event sent up the pipeline when the handshake is complete. A TLS 1.3 client gets it before the server has
/// verified the client's certificate, so a rejection arrives as an error on the first read.
public struct TLSEstablished: Sendable {
    /// "TLSv1.2" or "TLSv1.3".
    public var version: String
    /// The SHA-256 of the certificate of a client or another node, if one was requested and presented.
    public var clientFingerprint: [UInt8]?
    /// Whether that certificate is on the allowlist.
    public var isListed: Bool
    /// That certificate, if it was verified with a trusted CA.
    public var verifiedCertificate: CertificateInfo?
}
