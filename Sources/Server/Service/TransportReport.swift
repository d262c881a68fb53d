/// The TLS status of a node's connections.
public struct TransportReport: Hashable, Sendable {
    /// Whether a listener accepts or requires TLS.
    public enum TLSMode: String, Sendable { case off, optional, required }

    /// A certificate that this node presents.
    public struct Certificate: Hashable, Sendable {
        /// The connections on which the certificate is presented: `nodes`, `clients` or `federation`.
        public var use: String
        public var fingerprint: [UInt8]
        /// The earliest expiry time in the certificate's chain.
        public var expiresAt: String
        /// Whole days until `expiresAt`. Negative after expiry.
        public var daysLeft: Int64

        public init(use: String, fingerprint: [UInt8], expiresAt: String, daysLeft: Int64) {
            self.use = use
            self.fingerprint = fingerprint
            self.expiresAt = expiresAt
            self.daysLeft = daysLeft
        }
    }

    public var nodes = TLSMode.off
    public var clients = TLSMode.off
    public var certificates: [Certificate] = []
    /// The ids of nodes with which an unencrypted connection is open.
    public var plainNodes: [UInt64] = []
    /// Maps each address that recently sent an unencrypted request to the seconds since that request.
    public var plainClients: [String: Int64] = [:]
    public var problems: [String] = []

    public init() {}
}
