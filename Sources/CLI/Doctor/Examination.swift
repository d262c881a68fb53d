import Client

/// Looks at this machine, a data directory, certificates and running nodes, and says what to do about what it finds.
///
/// It changes nothing and starts no node.
public struct Examination: Sendable {
    /// The data directories to look at, whether they exist or not.
    public var directories: [String] = []
    /// A directory of certificates, of a node or of a client.
    public var certificates: String?

    private let client: MemoryClient
    private let expectsNodes: Bool
    private let version: String

    /// - Parameters:
    ///   - client: its endpoints are asked.
    ///   - expectsNodes: false takes an endpoint at which nobody listens for the port of a node yet to be started.
    ///   - version: of this program.
    public init(_ client: MemoryClient, expectsNodes: Bool, version: String) {
        self.client = client
        self.expectsNodes = expectsNodes
        self.version = version
    }

    public func run() async -> Diagnosis {
        var diagnosis = Diagnosis()
        diagnosis.add("this machine", [.ok(.version, "mneme \(version)")] + MachineChecks.findings())
        var identity: CertificateChecks.Identity?
        for path in directories {
            let checks = DirectoryChecks(path: path)
            diagnosis.add("data directory \(path)", checks.findings())
            identity = identity ?? checks.founding.map { ($0.nodeID, $0.clusterName) }
        }
        if let certificates {
            diagnosis.add("certificates in \(certificates)", CertificateChecks.findings(in: certificates, of: identity))
        }
        let visits = await NodeVisit.all(client)
        for visit in visits {
            let name = visit.report.map { "node \($0.nodeID) at " } ?? ""
            diagnosis.add("\(name)\(visit.endpoint)", NodeChecks.findings(visit, isExpected: expectsNodes))
        }
        let reports = visits.compactMap(\.report)
        if let first = reports.first {
            diagnosis.add("cluster \(first.clusterID)", MemberChecks.findings(reports, ownVersion: version))
        }
        return diagnosis
    }
}
