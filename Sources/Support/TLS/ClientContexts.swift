import Foundation
import MnemeTLSInterface
import NIOCore
import Synchronization

/// Provides TLS for client connections, implementing the protocols of `MnemeTLSInterface`.
///
/// `LinkedSecurity` finds this class by its name. It is public so that the optimiser keeps it.
public final class ClientContexts: ClientSecuritySource {
    private static let contexts = Mutex<[String?: (stamps: FileStamps, context: TLSContext)]>([:])

    /// Returns the TLS context for a certificate directory. Creating a context takes far longer than a handshake, so it
    /// is cached until its files change. A long-running client thus picks up a renewed certificate on its next
    /// connection.
    package static func security(directory: String?) throws -> any ClientSecurity {
        let files = directory.map(CertificateFiles.init)
        let stamps = FileStamps(files?.all ?? [])
        if let kept = contexts.withLock({ $0[directory] }), kept.stamps == stamps { return kept.context }
        let own = files.flatMap { access($0.certificate, F_OK) == 0 || access($0.key, F_OK) == 0 ? $0 : nil }
        let context = try TLSContext.client(
            authorityFile: files?.authority, certificateFile: own?.certificate, keyFile: own?.key,
            trustsSystem: files == nil)
        contexts.withLock { $0[directory] = (stamps, context) }
        return context
    }
}

extension TLSContext: ClientSecurity {
    public func clientHandler(host: String) -> any ChannelHandler { TLSHandler(client: self, host: host) }
}

extension TLSEstablished: SecuredEvent {}

extension TLSError: SecurityFailure {
    public var isTruncation: Bool { self == .truncated }
}
