/// Whom a client of an `https` endpoint trusts, and what it shows.
import Foundation
import Synchronization
import TLS

public enum ClientTrust: Hashable, Sendable {
    /// The authorities of the system, and no certificate of the client's own.
    case system
    /// The directory's `ca.crt` and no other authority; `tls.crt` and `tls.key` if they are there.
    case directory(String)

    public static let variable = "MNEME_CERTS"

    /// What `MNEME_CERTS` names, if anything.
    public static var ofEnvironment: ClientTrust? {
        ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : .directory($0) }
    }

    private static let contexts = Mutex<[ClientTrust: (stamps: FileStamps, context: TLSContext)]>([:])

    /// Making a context takes far longer than a handshake, so it is kept until its files change. A client that runs for
    /// months thus takes up a renewed certificate with its next connection.
    func context() throws(TLSError) -> TLSContext {
        var files: CertificateFiles?
        if case .directory(let path) = self { files = CertificateFiles(directory: path) }
        let stamps = FileStamps(files?.all ?? [])
        if let kept = Self.contexts.withLock({ $0[self] }), kept.stamps == stamps { return kept.context }
        let own = files.flatMap { access($0.certificate, F_OK) == 0 || access($0.key, F_OK) == 0 ? $0 : nil }
        let context = try TLSContext.client(
            authorityFile: files?.authority, certificateFile: own?.certificate, keyFile: own?.key,
            trustsSystem: files == nil)
        Self.contexts.withLock { $0[self] = (stamps, context) }
        return context
    }
}
