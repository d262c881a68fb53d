import TLS

/// The files with which this node shows itself to `https` peers and recognises them.
///
/// Unusable files are reported with the messages of v0.6.3. Verification is never turned off.
public struct PeerCertificates: Sendable {
    /// PEM files; a certificate counts only with its key, as in v0.6.3.
    public var certificateFile: String?
    public var keyFile: String?
    /// Authorities besides those that the system trusts.
    public var authorityFile: String?

    public init(certificateFile: String? = nil, keyFile: String? = nil, authorityFile: String? = nil) {
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.authorityFile = authorityFile
    }

    public func context() throws(TLSError) -> TLSContext {
        let isWhole = certificateFile != nil && keyFile != nil
        return try TLSContext.client(
            authorityFile: authorityFile, certificateFile: isWhole ? certificateFile : nil,
            keyFile: isWhole ? keyFile : nil)
    }
}
