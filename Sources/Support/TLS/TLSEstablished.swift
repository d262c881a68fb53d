/// Sent up the pipeline when the connection is private. A client of TLS 1.3 gets it before the server has judged the
/// client's certificate: a refusal then arrives as an error with the first read.
public struct TLSEstablished: Sendable {
    /// "TLSv1.2" or "TLSv1.3".
    public var version: String
    /// SHA-256 of the certificate of a client or another node, if it was asked for one and showed it.
    public var clientFingerprint: [UInt8]?
    /// Whether that certificate is on the allowlist.
    public var isListed: Bool
    /// That certificate, if the authority vouches for it.
    public var vouched: CertificateFacts?
}
