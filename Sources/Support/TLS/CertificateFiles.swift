/// The directory that one node or client is given. The names are those of a TLS secret in Kubernetes.
public struct CertificateFiles: Hashable, Sendable {
    public var directory: String

    public init(directory: String) { self.directory = directory }

    /// The authorities that the holder trusts.
    public var authority: String { directory + "/ca.crt" }
    /// The holder's certificate, followed by those that lead to its authority.
    public var certificate: String { directory + "/tls.crt" }
    public var key: String { directory + "/tls.key" }
    public var all: [String] { [authority, certificate, key] }
}
