import HTTPServer
import RaftTCP
import TLS

/// What the flags about connections mean.
extension ServeFlags {
    /// A new node that is given no number takes the one in its certificate.
    public mutating func takeNumberOfCertificate() throws(ServeConfiguration.Problem) {
        guard nodeID == nil, let files = try ListenerSecurity(self)?.nodeFiles else { return }
        do throws(TLSError) {
            let numbers = Set(try CertificateFacts(file: files.certificate).nodes(in: nil))
            if numbers.count == 1 { nodeID = numbers.first }
        } catch {
            throw Problem(error.description, isUsage: false)
        }
    }

    /// A number is never given out twice, so a node must find out that its files will not do before it asks to join.
    public func checkCertificates(joining cluster: String) throws {
        guard let security = try ListenerSecurity(self), let files = security.nodeFiles else { return }
        let number = try nodeID ?? CertificateFacts(file: files.certificate).nodes(in: cluster).first ?? 1
        _ = try security.openForNodes(as: number, of: cluster)
    }

    func browserRule() throws(Problem) -> BrowserRule {
        var rule = BrowserRule()
        // Whoever listens on a name owns it.
        if host.contains(where: \.isLetter) { rule.allow(host) }
        for name in allowedHosts where !rule.allow(name) {
            throw Problem("--allow-host '\(name)' is not one host name or address; give the flag once for each")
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
