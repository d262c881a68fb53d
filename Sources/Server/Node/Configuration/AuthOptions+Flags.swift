import Logging
import NIOCore
import Operations
import Raft

/// Builds the auth options from the flags of `mneme serve`, and checks at start-up whether authentication is required.
extension AuthOptions {
    /// Creates the options from the values of the API key flags, `--require-keys` and `--sync-from`.
    /// - Parameter syncFrom: IP addresses, and certificate fingerprints in the format of the mTLS allowlist.
    public init(sharedKey: String?, requiresKeys: Bool, syncFrom: [String]) throws(ServeConfiguration.Problem) {
        self.init()
        sharedKeyHash = sharedKey.map { SHA256Digest.of(Array($0.utf8)) }
        self.requiresKeys = requiresKeys
        isOwnAddress = { Self.isLoopback($0) || Self.deviceAddresses().contains($0) }
        for peer in syncFrom {
            if let fingerprint = [UInt8](fingerprint: peer) {
                peerFingerprints.insert(fingerprint)
            } else if let address = Self.normalized(ServeFlags.unbracketed(peer)) {
                peerAddresses.insert(address)
            } else {
                throw .init(
                    """
                    --sync-from '\(peer)' is neither an IP address without a port nor a certificate's SHA-256 \
                    fingerprint
                    """
                )
            }
        }
    }

    fileprivate static func isLoopback(_ host: String) -> Bool {
        normalized(host).map { $0 == "::1" || $0.hasPrefix("127.") } ?? (host.lowercased() == "localhost")
    }

    private static func normalized(_ address: String) -> String? {
        // It fails for a host name.
        do { return try SocketAddress(ipAddress: address, port: 0).ipAddress } catch { return nil }
    }

    /// Returns the addresses of the network interfaces.
    private static func deviceAddresses() -> [String] {
        // If they cannot be listed, only loopback counts as local.
        do { return try System.enumerateDevices().compactMap { $0.address?.ipAddress } } catch { return [] }
    }
}

extension ServeConfiguration {
    var effectiveAuthOptions: AuthOptions {
        var options = auth
        options.isExposed =
            personal?.isOnlyListener != true && !AuthOptions.isLoopback(host) && security?.allowlistFile == nil
            && security?.requiresClientCertificate != true
        return options
    }

    func checkAuthentication(_ store: MemoryStore, _ started: RecoveredNode, logger: Logger) throws(Problem) {
        guard store.keyRing().mode != .required, auth.sharedKeyHash == nil else { return }
        guard auth.requiresKeys else {
            if effectiveAuthOptions.isExposed {
                logger.warning("this node listens on \(host) without authentication: \(AuthOptions.warning)")
            }
            return
        }
        let applied = store.applied().index
        // The keys may be in entries that this node has not applied or received yet. Until then it requires a key.
        if started.recovered.lastIndex.rawValue > applied || (bootstrap.isJoining && applied == 0) {
            return logger.warning(
                """
                --require-keys: this node has not seen the cluster require API keys yet; requests without a key are \
                refused
                """
            )
        }
        throw Problem(
            """
            --require-keys: this node would be open to unauthenticated callers. Pass --api-key-file, or start it on \
            loopback without this flag and run 'mneme keys create --agent NAME --may admin' (or 'mneme keys require' \
            if keys exist). If keys became required while this node was down, one such start is enough for it to catch \
            up
            """,
            isUsage: false)
    }
}
