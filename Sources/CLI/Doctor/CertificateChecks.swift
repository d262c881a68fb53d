import ClusterTools
import Foundation
import TLS

/// Checks a directory with `ca.crt`, `tls.crt` and `tls.key` by loading it as a node or client would.
enum CertificateChecks {
    typealias Identity = (nodeID: UInt64, clusterName: String)

    private static let daysLeftMin = 30
    private static let renewal =
        "run mneme certs renew on the machine that has ca.key, then copy the directory here; nodes need no restart"

    /// - Parameter identity: The node that owns the examined data directory, if there is one.
    static func findings(in directory: String, of identity: Identity?) -> [Finding] {
        let files = CertificateFiles(directory: directory)
        var found: [Finding] = []
        do throws(TLSError) {
            // The file may also hold CAs that have been renewed or replaced.
            let newest = try CertificateInfo.all(in: files.authority).max { $0.notAfter < $1.notAfter }
            if let newest { found.append(validity(of: newest, "ca.crt")) }
            // A client does not need a certificate of its own.
            guard access(files.certificate, F_OK) == 0 || access(files.key, F_OK) == 0 else { return found }
            let own = try CertificateInfo(file: files.certificate)
            found.append(validity(of: own, "tls.crt"))
            let context: TLSContext
            if let identity, own.validityProblem == nil, !own.nodes(in: nil).isEmpty {
                context = try TLSContext.node(files, number: identity.nodeID, cluster: identity.clusterName)
            } else {
                context = try TLSContext.client(
                    authorityFile: files.authority, certificateFile: files.certificate, keyFile: files.key)
            }
            if let first = context.firstToExpire(at: Int64(time(nil))), ![own, newest].contains(first) {
                found.append(validity(of: first, "a CA certificate of tls.crt"))
            }
        } catch {
            found.append(
                .problem(
                    .certificate, "\(error)",
                    "use a directory that mneme certs create generated for this node or client"))
        }
        var status = stat()
        if stat(files.key, &status) == 0, status.st_mode & S_IROTH != 0 {
            found.append(.warning(.certificate, "tls.key is readable by all users", "chmod 600 \(files.key.shellWord)"))
        }
        return found
    }

    private static func validity(of certificate: CertificateInfo, _ name: String) -> Finding {
        if let lapse = certificate.validityProblem { return .problem(.certificate, "\(name) \(lapse)", renewal) }
        return expiry(of: name, daysLeft: (Int(certificate.notAfter) - time(nil)) / 86_400)
    }

    static func expiry(of name: String, daysLeft: Int) -> Finding {
        if daysLeft < 0 { return .problem(.certificate, "\(name) has expired", renewal) }
        let text = "\(name) expires in \(daysLeft) day\(daysLeft == 1 ? "" : "s")"
        return daysLeft < daysLeftMin ? .warning(.certificate, text, renewal) : .ok(.certificate, text)
    }
}
