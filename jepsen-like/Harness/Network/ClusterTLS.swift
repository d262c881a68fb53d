import Client
import ClusterTools
import Posix

/// The extra resources of a run with TLS: certificates, and a proxy port for each direction of each pair of nodes.
struct ClusterTLS: Sendable {
    /// Certificates are valid from 1970 to beyond 2500, because clock faults shift the nodes' clocks by years.
    private static let validity: ClosedRange<Int64> = 0...17_000_000_000
    /// Every certificate is valid for all node ids up to this one, because the id of a replacement node is not known in
    /// advance.
    private static let numberMax: UInt64 = 500

    private let nodeDirectories: [String]
    private let clientDirectory: String
    /// The proxy ports as a matrix with one row per connecting node. Empty if the run has no proxy.
    private let pairPorts: [Int]

    init(in directory: String, hosts: [String], pairPorts: [Int]) throws(HarnessError) {
        let folder = CertificateFolder(path: directory + "/certs")
        let holders = hosts.enumerated().map { nodeIndex, host in
            CertificateFolder.Holder(
                name: "n\(nodeIndex + 1)", kind: .node(numbers: Array(1...Self.numberMax), hosts: [host]))
        }
        try mappingToolErrors { () throws(ToolError) in try folder.create(holders, valid: Self.validity) }
        nodeDirectories = holders.map { folder.files(of: $0).directory }
        // The top-level folder holds the CA but no client certificate, so clients are identified by their requests
        // alone.
        clientDirectory = folder.path
        self.pairPorts = pairPorts
    }

    var trust: ClientTrust { .directory(clientDirectory) }
    /// The environment for `mneme` commands that connect to the cluster.
    var environment: [String: String] { [ClientTrust.variable: clientDirectory] }

    /// Call it only in a run with the proxy.
    func port(_ link: Link) -> Int { pairPorts[link.from * nodeDirectories.count + link.to] }

    func listen(_ proxy: FaultProxy, raftPorts: [Int]) async throws(HarnessError) {
        for link in Link.all(of: raftPorts.count) {
            let target = Endpoint(host: "127.0.0.1", port: raftPorts[link.to])
            try await proxy.listen(for: link.to, from: link.from, port: port(link), target: target)
        }
    }

    /// Returns the TLS flags of one node.
    func arguments(of nodeIndex: Int) -> [String] { ["--certs", nodeDirectories[nodeIndex]] }
}
