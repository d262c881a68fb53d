import Client
import Embedding
import PersonalNode
import StoreAccess

/// Implements `mneme doctor`: checks this machine, data directories, certificates and running nodes, and suggests a fix
/// for each problem.
///
/// It changes nothing and starts no node.
public struct Examination: Sendable {
    /// The data directories to check. They need not exist.
    public var directories: [String] = []
    /// The certificate directory of a node or client to check.
    public var certificates: String?
    /// Whether a node that starts on this machine would find no embedding model.
    public var lacksModel = false
    /// The directories whose model files are checked.
    public var modelFolders: ModelFolders?
    /// The stores that the user's agents use in place of the one that the user's commands use.
    public var otherStores: [(text: String, advice: String)] = []
    /// The user's variables, if the agents of this user are checked.
    public var agentEnvironment: [String: String]?
    /// The personal store whose conversations are checked.
    public var personal: PersonalDirectory?
    /// The connection to the checked nodes. Without it, their conversations are not checked.
    public var store: StoreConnection?

    private let client: MemoryClient
    private let expectsNodes: Bool
    private let version: String

    /// - Parameters:
    ///   - client: The client whose endpoints are checked.
    ///   - expectsNodes: Whether a node should be running at each endpoint. If false, an endpoint without a listener is
    ///     checked as the port of a node that has yet to start.
    ///   - version: The version of this program.
    public init(_ client: MemoryClient, expectsNodes: Bool, version: String) {
        self.client = client
        self.expectsNodes = expectsNodes
        self.version = version
    }

    /// Runs all checks and returns the findings grouped by subject.
    public func run() async -> Diagnosis {
        var diagnosis = Diagnosis()
        diagnosis.add("this machine", [.ok(.version, "mneme \(version)")] + MachineChecks.findings())
        var identity: CertificateChecks.Identity?
        for path in directories {
            let checks = DirectoryChecks(path: path)
            diagnosis.add("data directory \(path)", checks.findings())
            identity = identity ?? checks.bootstrapRecord.map { ($0.nodeID, $0.clusterName) }
        }
        if let certificates {
            diagnosis.add("certificates in \(certificates)", CertificateChecks.findings(in: certificates, of: identity))
        }
        if let modelFolders { diagnosis.add("models on this machine", ModelChecks.findings(in: modelFolders)) }
        let probes = await NodeProbe.all(client)
        let reports = probes.compactMap(\.report)
        // A node that is down gets one finding, not one for its endpoint and another for its membership.
        let failures = probes.compactMap(\.silence)
        let unreachable = failures.count <= MemberChecks.missingCount(reports) ? failures : []
        for probe in probes where unreachable.isEmpty || probe.silence == nil {
            let name = probe.report.map { "node \($0.nodeID) at " } ?? ""
            diagnosis.add("\(name)\(probe.endpoint)", NodeChecks.findings(probe, isExpected: expectsNodes))
        }
        if reports.isEmpty, lacksModel {
            let text = "no embedding model is installed, so recall matches words only"
            diagnosis.add("recall by meaning", [.warning(.model, text, "mneme model fetch")])
        }
        if let first = reports.first {
            diagnosis.add(
                "cluster \(first.clusterID)",
                MemberChecks.findings(reports, ownVersion: version, unreachable: unreachable))
        }
        await checkAgents(&diagnosis, areNodesServing: !reports.isEmpty && diagnosis.count(.problem) == 0)
        return diagnosis
    }

    private func checkAgents(_ diagnosis: inout Diagnosis, areNodesServing: Bool) async {
        var findings: [Finding] = otherStores.map { .warning(.store, $0.text, $0.advice) }
        var stores: [CaptureChecks.Store] = personal.map { [.personal($0)] } ?? []
        if areNodesServing, let store {
            stores.append(.nodes(StoreClient(endpoints: client.endpoints, options: client.options), store))
        }
        if let agentEnvironment {
            let agents = await AgentChecks(agentEnvironment)
            findings += agents.findings
            stores += agents.stores
        }
        diagnosis.add("your agents", findings)
        var checked = Set<String>()
        for store in stores {
            let endpoints = store.endpoints.map(\.description).joined(separator: ",")
            guard checked.insert(endpoints).inserted else { continue }
            diagnosis.add("conversations at \(endpoints)", await CaptureChecks(store: store).findings())
        }
    }
}
