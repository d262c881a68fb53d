import Logging
import NIOCore
import Operations
import Raft

/// What the flags of a node say about callers, and what the node says at its start about being open.
extension DoorOptions {
    /// - Parameter syncFrom: IP addresses, and fingerprints as an allowlist has them.
    public init(sharedKey: String?, requiresKeys: Bool, syncFrom: [String]) throws(ServeConfiguration.Problem) {
        self.init()
        sharedKeyHash = sharedKey.map { SHA256Digest.of(Array($0.utf8)) }
        self.requiresKeys = requiresKeys
        isOwnAddress = { Self.isLoopback($0) || Self.deviceAddresses().contains($0) }
        for peer in syncFrom {
            if let fingerprint = [UInt8](fingerprint: peer) {
                peerFingerprints.insert(fingerprint)
            } else if let address = Self.normal(ServeFlags.bare(peer)) {
                peerAddresses.insert(address)
            } else {
                throw .init(
                    "--sync-from '\(peer)' is neither an IP address without a port nor the SHA-256 of a certificate")
            }
        }
    }

    fileprivate static func isLoopback(_ host: String) -> Bool {
        normal(host).map { $0 == "::1" || $0.hasPrefix("127.") } ?? (host.lowercased() == "localhost")
    }

    private static func normal(_ address: String) -> String? {
        do { return try SocketAddress(ipAddress: address, port: 0).ipAddress } catch { return nil }
    }

    /// Where the devices cannot be listed, only loopback counts as this machine.
    private static func deviceAddresses() -> [String] {
        do { return try System.enumerateDevices().compactMap { $0.address?.ipAddress } } catch { return [] }
    }
}

extension ServeConfiguration {
    var doorOptions: DoorOptions {
        var options = door
        options.isExposed =
            personal?.isOnlyListener != true && !DoorOptions.isLoopback(host) && security?.allowlistFile == nil
            && security?.requiresClientCertificate != true
        return options
    }

    func checkDoor(_ store: MemoryStore, _ started: RecoveredNode, logger: Logger) throws(Problem) {
        guard store.keyRing().mode != .required, door.sharedKeyHash == nil else { return }
        guard door.requiresKeys else {
            if doorOptions.isExposed {
                logger.warning("this node listens on \(host) and is open: \(DoorOptions.warning)")
            }
            return
        }
        let applied = store.applied().index
        // The keys may be in what this node has yet to apply or to be sent. Its door is shut meanwhile.
        if started.recovered.lastIndex.rawValue > applied || (founding.isJoining && applied == 0) {
            return logger.warning(
                "--require-keys: this node knows of no required keys yet, and serves nobody without one")
        }
        throw Problem(
            "--require-keys: this node would be open. Give it --api-key-file, or start it on loopback without this flag "
                + "and run 'mneme keys create --agent NAME --may admin' (or, if there are keys, 'mneme keys require'). "
                + "If the cluster was closed while this node was down, such a start is enough for it to catch up",
            isUsage: false)
    }
}
