/// How a node's connections are protected, for its status.
public struct TransportReport: Hashable, Sendable {
    public enum Demand: String, Sendable { case off, optional, required }

    public struct Certificate: Hashable, Sendable {
        /// To whom it is shown: `nodes`, `clients` or `federation`.
        public var use: String
        public var fingerprint: [UInt8]
        /// When it, or a certificate that leads to its authority, expires.
        public var expiresAt: String
        /// Whole days; negative once it has expired.
        public var daysLeft: Int64

        public init(use: String, fingerprint: [UInt8], expiresAt: String, daysLeft: Int64) {
            self.use = use
            self.fingerprint = fingerprint
            self.expiresAt = expiresAt
            self.daysLeft = daysLeft
        }
    }

    public var nodes = Demand.off
    public var clients = Demand.off
    public var certificates: [Certificate] = []
    /// Peers with which a connection without TLS is open.
    public var plainNodes: [UInt64] = []
    /// The addresses that recently sent a request without TLS, and how many seconds ago.
    public var plainClients: [String: Int64] = [:]
    public var problems: [String] = []

    public init() {}
}
