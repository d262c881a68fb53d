import TLS

/// The client certificate and CA files that this node uses to connect to `https` peers.
///
/// Unusable files are reported with the error messages of ai-memory v0.6.3. Server verification cannot be turned off.
public struct PeerCertificates: Sendable {
    /// The client certificate (PEM). As in v0.6.3, it is used only if `keyFile` is also set.
    public var certificateFile: String?
    public var keyFile: String?
    /// CA certificates (PEM) to trust in addition to the system's.
    public var caFile: String?

    public init(certificateFile: String? = nil, keyFile: String? = nil, caFile: String? = nil) {
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.caFile = caFile
    }

    /// Loads the files into a TLS client context.
    public func context() throws(TLSError) -> TLSContext {
        let hasKeyPair = certificateFile != nil && keyFile != nil
        return try TLSContext.client(
            authorityFile: caFile, certificateFile: hasKeyPair ? certificateFile : nil,
            keyFile: hasKeyPair ? keyFile : nil)
    }
}
