import Logging
import TLS

/// With what the HTTP listener proves who it is, and whom it lets in: the files that the command line names.
///
/// The flags are checked against each other, but no file is read before the node starts. A key is kept only as long as
/// it takes to hand it to OpenSSL.
public struct ListenerSecurity: Sendable, Equatable {
    public var certificateFile: String
    public var keyFile: String
    /// nil lets in everybody who can reach the port.
    public var allowlistFile: String?

    /// - Returns: nil when no flag was given: the listener then speaks plain HTTP.
    init?(_ flags: ServeFlags) throws(ServeConfiguration.Problem) {
        switch (flags.tlsCertificate, flags.tlsKey) {
        case (let certificate?, let key?):
            certificateFile = certificate
            keyFile = key
            allowlistFile = flags.mtlsAllowlist
        case (.some, nil): throw .init("--tls-cert requires --tls-key")
        case (nil, .some): throw .init("--tls-key requires --tls-cert")
        case (nil, nil):
            if flags.mtlsAllowlist != nil { throw .init("--mtls-allowlist requires --tls-cert") }
            return nil
        }
    }

    func open(_ logger: Logger) throws(TLSError) -> TLSContext {
        var allowlist: CertificateAllowlist?
        if let allowlistFile {
            allowlist = try CertificateAllowlist(file: allowlistFile)
            logger.info("clients need one of \(allowlist?.count ?? 0) certificates")
        } else {
            logger.warning("TLS without --mtls-allowlist: everybody who reaches the HTTP port may read and write")
        }
        return try TLSContext.server(certificateFile: certificateFile, keyFile: keyFile, allowlist: allowlist)
    }
}
