import HTTPServer
import RaftTCP
import TLS
import TextFormats

/// Interprets the flags for TLS and network connections.
extension ServeFlags {
    /// Sets `nodeID` to the lowest id in the node's certificate, if `--node-id` was not given.
    public mutating func inferNodeIDFromCertificate() throws(ServeConfiguration.Problem) {
        guard nodeID == nil else { return }
        nodeID = try certifiedIDs().min()
        isNodeIDInferred = nodeID != nil
    }

    /// What gives the node its id at a first start.
    var nodeIDSource: String {
        isNodeIDInferred
            ? "The certificate in \(certificates ?? "")" : nodeID == nil ? "The default of --node-id" : "--node-id"
    }

    /// Rejects the certificate of another node than the one that the data directory belongs to.
    func checkCertificate(against found: BootstrapRecord) throws(Problem) {
        let ids = try certifiedIDs()
        guard let other = ids.min(), !ids.contains(found.nodeID) else { return }
        throw Problem(
            """
            --data-dir \(dataDirectory) belongs to node \(found.nodeID), but the certificate in \(certificates ?? "") is \
            for node \(other). Use that node's own directory, or the certificate of node \(found.nodeID)
            """,
            isUsage: false)
    }

    /// The node ids in the certificate, or none without `--certs`.
    private func certifiedIDs() throws(Problem) -> [UInt64] {
        guard let files = try ListenerSecurity(self)?.nodeFiles else { return [] }
        do throws(TLSError) { return Array(try CertificateInfo(file: files.certificate).nodes(in: nil)) } catch {
            throw Problem(error.description, isUsage: false)
        }
    }

    /// Validates the cluster's name and the certificate files before the node asks to join. Node IDs are never reused,
    /// so a failure after joining would waste one.
    /// - Parameter cluster: The name of the cluster, or nil if it is not known.
    /// - Returns: The sorted ids in the certificate (nil if there is none that can be read), and the problems.
    public func checkForJoining(_ cluster: String?) -> (certifiedIDs: [UInt64]?, problems: [String]) {
        var problems: [String] = []
        var ids: [UInt64]?
        if let cluster, let clusterName, !RestoredName.matches(clusterName, cluster: cluster) {
            problems.append("--join points to cluster '\(cluster)', but --cluster-id is '\(clusterName)'")
        }
        do {
            let listenHost = try raftHost.map(Self.unbracketed) ?? advertisedAddress()?.host ?? host
            let listen = PeerAddress(host: listenHost, port: try raftPort ?? advertisedAddress()?.port ?? 0)
            if requiresOwnPeers, let problem = listen.exposureProblem { problems.append(problem) }
            guard let security = try ListenerSecurity(self), let files = security.nodeFiles else {
                return (nil, problems)
            }
            let certificate = try CertificateInfo(file: files.certificate)
            ids = certificate.nodes(in: cluster).sorted()
            // Without the cluster's name, only a certificate that names no cluster can be verified.
            if let id = certificate.nodes(in: cluster ?? "").first ?? (cluster == nil ? nil : nodeID ?? 1) {
                _ = try security.openForNodes(as: id, of: cluster ?? "")
            }
        } catch {
            problems.append("\(error)")
        }
        return (ids, problems)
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
