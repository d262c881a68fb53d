/// What the connection of a request proves about its sender. No header has a say in it.
public struct RequestSource: Hashable, Sendable {
    /// A certificate whose key the client holds, and which the allowlist or the cluster's authority stands for.
    public struct Certificate: Hashable, Sendable {
        /// The SHA-256 of its DER bytes.
        public var fingerprint: [UInt8]
        /// Its common name, if the cluster's authority vouches for it.
        public var subject: String?
        /// Whether it is on the listener's allowlist.
        public var isListed: Bool

        public init(fingerprint: [UInt8], subject: String? = nil, isListed: Bool = false) {
            self.fingerprint = fingerprint
            self.subject = subject
            self.isListed = isListed
        }
    }

    /// The client's IP address; nil on a Unix socket, and for a request that came by no connection.
    public var address: String?
    public var isEncrypted: Bool
    public var certificate: Certificate?

    public init(address: String? = nil, isEncrypted: Bool = false, certificate: Certificate? = nil) {
        // A listener on `::` sees its IPv4 clients behind this prefix.
        self.address = address.map { $0.hasPrefix("::ffff:") && $0.contains(".") ? String($0.dropFirst(7)) : $0 }
        self.isEncrypted = isEncrypted
        self.certificate = certificate
    }
}
