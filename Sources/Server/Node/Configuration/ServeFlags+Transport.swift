import HTTPServer
import RaftTCP
import TLS

/// Interprets the flags for TLS and network connections.
extension ServeFlags {
    /// Sets `nodeID` from the node's certificate, if `--node-id` was not given and the certificate names exactly one
    /// node.
    public mutating func inferNodeIDFromCertificate() throws(ServeConfiguration.Problem) {
        guard nodeID == nil, let files = try ListenerSecurity(self)?.nodeFiles else { return }
        do throws(TLSError) {
            let numbers = Set(try CertificateInfo(file: files.certificate).nodes(in: nil))
            if numbers.count == 1 { nodeID = numbers.first }
        } catch {
            throw Problem(error.description, isUsage: false)
        }
    }

    /// Validates the certificate files before the node asks to join. Node IDs are never reused, so a failure after
    /// joining would waste one.
    public func checkCertificates(joining cluster: String) throws {
        guard let security = try ListenerSecurity(self), let files = security.nodeFiles else { return }
        let number = try nodeID ?? CertificateInfo(file: files.certificate).nodes(in: cluster).first ?? 1
        _ = try security.openForNodes(as: number, of: cluster)
    }

    func browserRule() throws(Problem) -> BrowserPolicy {
        var rule = BrowserPolicy()
        // A host name that the node listens on is trusted as its own.
        if host.contains(where: \.isLetter) { rule.allow(host) }
        for name in allowedHosts where !rule.allow(name) {
            throw Problem("--allow-host '\(name)' is not a single host name or address; repeat the flag for each one")
        }
        return rule
    }

    func parsedDetours() throws(Problem) -> [PeerAddress: PeerAddress] {
        var parsed: [PeerAddress: PeerAddress] = [:]
        for detour in detours {
            let ends = detour.split(separator: "=").map(String.init)
            guard ends.count == 2 else { throw Problem("--dial-via '\(detour)' is not HOST:PORT=HOST:PORT") }
            do { parsed[try PeerAddress(parsing: ends[0])] = try PeerAddress(parsing: ends[1]) } catch {
                throw Problem("--dial-via '\(detour)': \(error)")
            }
        }
        return parsed
    }
}
