import HistoryCheckers

/// What clients do during a run, and who judges it.
///
/// A workload keeps all its state in the database and on the test bed.
public protocol Workload: Sendable {
    var name: String { get }
    /// One sentence for people.
    var summary: String { get }
    /// Flags that every node needs for it.
    var serveArguments: [String] { get }
    /// Whether other stores federate with the cluster.
    var isInMesh: Bool { get }
    /// Why it cannot run on this database; nil when it can.
    func problem(with database: any Database) -> String?
    /// Before the first fault, on a healthy cluster.
    func prepare(_ bed: TestBed) async throws(HarnessError)
    /// One operation of a client, or a few that belong together.
    func step(_ worker: inout Worker) async
    /// After the last fault, with every node up: what is to be read through the node beside this client.
    func finish(_ worker: inout Worker) async
    func judge(_ calls: [Call], limits: LinearizabilityLimits) -> [Judgement]
}

extension Workload {
    public var serveArguments: [String] { [] }
    public var isInMesh: Bool { false }
    public func problem(with database: any Database) -> String? { nil }
    public func prepare(_ bed: TestBed) async throws(HarnessError) {}
    public func finish(_ worker: inout Worker) async {}

    /// For workloads about things that only Mneme has.
    func needsMneme(_ database: any Database) -> String? {
        database is MnemeDatabase ? nil : "\(name) is about memories, which \(database.name) does not have"
    }
}

public enum Workloads {
    public static let all: [any Workload] = [
        RegisterWorkload(), RegisterWorkload.leases, ListAppendWorkload(), SetWorkload(), CounterWorkload(),
        BankWorkload(), SessionWorkload(), ClaimWorkload(), GovernanceWorkload(), MemoryWorkload(), MeaningWorkload(),
        ExpiryWorkload(), LivesWorkload(), PoliciesWorkload(), ApprovalsWorkload(), BackupWorkload(), WatchWorkload(),
        MeshWorkload(), TitleWorkload.plain, TitleWorkload.delayed, RulesWorkload(), KeysWorkload(), RightsWorkload(),
        SignaturesWorkload(),
    ]
    public static func named(_ name: String) throws(HarnessError) -> any Workload {
        guard let found = all.first(where: { $0.name == name }) else {
            throw HarnessError("there is no workload '\(name)'; there are \(all.map(\.name).joined(separator: ", "))")
        }
        return found
    }
}
