/// The sender of a request, as established by its connection. Request headers have no influence on it.
public struct RequestSource: Hashable, Sendable {
    /// A client certificate that is on the allowlist or was verified with the cluster's CA. The client holds its key.
    public struct Certificate: Hashable, Sendable {
        /// The SHA-256 of its DER bytes.
        public var fingerprint: [UInt8]
        /// Its common name, if it was verified with the cluster's CA.
        public var subject: String?
        /// Whether it is on the listener's allowlist.
        public var isListed: Bool

        public init(fingerprint: [UInt8], subject: String? = nil, isListed: Bool = false) {
            self.fingerprint = fingerprint
            self.subject = subject
            self.isListed = isListed
        }
    }

    /// The client's IP address. Nil on a Unix socket, and for a request that did not arrive over a connection.
    public var address: String?
    public var isEncrypted: Bool
    public var certificate: Certificate?
    /// False for a TCP client, unless the kernel confirms that the server's own user or root runs it.
    public var isOwnUser = true

    public init(address: String? = nil, isEncrypted: Bool = false, certificate: Certificate? = nil) {
        // A listener on `::` sees IPv4 clients as IPv4-mapped addresses, so strip that prefix.
        self.address = address.map { $0.hasPrefix("::ffff:") && $0.contains(".") ? String($0.dropFirst(7)) : $0 }
        self.isEncrypted = isEncrypted
        self.certificate = certificate
    }
}
