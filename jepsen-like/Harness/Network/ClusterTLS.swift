import Client
import ClusterTools
import Posix

/// What a run with TLS adds to a cluster: certificates, and a port of the proxy for each direction of each pair.
struct ClusterTLS: Sendable {
    /// From 1970 to beyond 2500, because faults set the nodes' clocks years off.
    private static let validity: ClosedRange<Int64> = 0...17_000_000_000
    /// Which number a replaced node gets is not known beforehand, so every certificate is good for all up to this.
    private static let numberMax: UInt64 = 500

    private let nodeDirectories: [String]
    private let clientDirectory: String
    /// One row for each dialler; empty without a proxy.
    private let pairPorts: [Int]

    init(in directory: String, hosts: [String], pairPorts: [Int]) throws(HarnessError) {
        let folder = CertificateFolder(path: directory + "/certs")
        let holders = hosts.enumerated().map { place, host in
            CertificateFolder.Holder(
                name: "n\(place + 1)", kind: .node(numbers: Array(1...Self.numberMax), hosts: [host]))
        }
        try operating { () throws(ToolError) in try folder.create(holders, valid: Self.validity) }
        nodeDirectories = holders.map { folder.files(of: $0).directory }
        // The folder itself has the authority and no certificate, so clients are whoever their requests say.
        clientDirectory = folder.path
        self.pairPorts = pairPorts
    }

    var trust: ClientTrust { .directory(clientDirectory) }
    /// For commands of `mneme` that talk to the cluster.
    var environment: [String: String] { [ClientTrust.variable: clientDirectory] }

    private func port(_ link: Link) -> Int { pairPorts[link.from * nodeDirectories.count + link.to] }

    func listen(_ proxy: FaultProxy, raftPorts: [Int]) async throws(HarnessError) {
        for link in Link.all(of: raftPorts.count) {
            let target = Endpoint(host: "127.0.0.1", port: raftPorts[link.to])
            try await proxy.listen(for: link.to, from: link.from, port: port(link), target: target)
        }
    }

    /// - Parameter knownPorts: where the cluster knows its members. That is replicated, so it cannot differ by dialler.
    func arguments(of place: Int, knownPorts: [Int]) -> [String] {
        var words = ["--certs", nodeDirectories[place]]
        for (other, known) in knownPorts.enumerated() where other != place && !pairPorts.isEmpty {
            words += ["--dial-via", "127.0.0.1:\(known)=127.0.0.1:\(port(Link(place, other)))"]
        }
        return words
    }
}
