import Logging
import NIOCore
import Operations

/// Builds the auth options from the flags of `mneme serve`.
extension AuthOptions {
    /// Creates the options from the values of the API key flags, `--allow-keyless` and `--sync-from`.
    /// - Parameter syncFrom: IP addresses, and certificate fingerprints in the format of the mTLS allowlist.
    public init(sharedKey: String?, allowsKeyless: Bool, syncFrom: [String]) throws(ServeConfiguration.Problem) {
        self.init()
        sharedKeyHash = sharedKey.map { SHA256Digest.of(Array($0.utf8)) }
        self.allowsKeyless = allowsKeyless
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
            auth.allowsKeyless && !AuthOptions.isLoopback(host) && security?.allowlistFile == nil
            && security?.requiresClientCertificate != true
        return options
    }

    func warnIfExposed(_ store: MemoryStore, logger: Logger) {
        guard effectiveAuthOptions.isExposed, store.keyRing().mode != .required, auth.sharedKeyHash == nil else {
            return
        }
        logger.warning("this node listens on \(host) without authentication: \(AuthOptions.warning)")
    }
}
