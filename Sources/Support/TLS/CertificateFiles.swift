/// The paths in a node's or client's certificate directory. The file names are those of a Kubernetes TLS secret.
public struct CertificateFiles: Hashable, Sendable {
    public var directory: String

    public init(directory: String) { self.directory = directory }

    /// The trusted CA certificates.
    public var authority: String { directory + "/ca.crt" }
    /// The holder's certificate, followed by any intermediate certificates.
    public var certificate: String { directory + "/tls.crt" }
    public var key: String { directory + "/tls.key" }
    public var all: [String] { [authority, certificate, key] }
}
