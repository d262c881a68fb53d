import HistoryCheckers

/// Defines the operations that clients perform during a run, and the checkers for the resulting history.
///
/// A workload keeps all its state in the database and on the test bed.
public protocol Workload: Sendable {
    var name: String { get }
    /// A one-line description for `mneme-jepsen list`.
    var summary: String { get }
    /// The mean number of operations in a step, for a workload that counts all of them towards the rate.
    var operationsPerStep: Double { get }
    /// The flags that every node needs for this workload.
    var serveArguments: [String] { get }
    /// Whether other stores federate with the cluster.
    var isInMesh: Bool { get }
    /// The number of clusters. If there are several, `prepare` makes a fleet of them.
    var shardCount: Int { get }
    /// Returns the reason why the workload cannot run on this database, or nil if it can.
    func unsupportedReason(with database: any Database) -> String?
    /// Sets up the workload on the healthy cluster, before the first fault.
    func prepare(_ bed: TestBed) async throws(HarnessError)
    /// Performs one operation, or a few related ones, as the given client.
    func step(_ worker: inout Worker) async
    /// Performs the final reads through this client's node, after the last fault and with all nodes running.
    func finish(_ worker: inout Worker) async
    /// Runs the workload's checkers on the operations of the history.
    func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult]
}

extension Workload {
    public var operationsPerStep: Double { 1 }
    public var serveArguments: [String] { [] }
    public var isInMesh: Bool { false }
    public var shardCount: Int { 1 }
    public func unsupportedReason(with database: any Database) -> String? { nil }
    public func prepare(_ bed: TestBed) async throws(HarnessError) {}
    public func finish(_ worker: inout Worker) async {}

    /// Returns the reason for rejecting a database other than Mneme, for workloads that use Mneme's own features.
    func needsMneme(_ database: any Database) -> String? {
        database is MnemeDatabase ? nil : "\(name) tests memories, which \(database.name) does not have"
    }
}

/// The registry of all workloads.
public enum Workloads {
    public static let all: [any Workload] = [
        RegisterWorkload(), RegisterWorkload.leasedReads, ListAppendWorkload(), SetWorkload(), CounterWorkload(),
        BankWorkload(), SessionWorkload(), ClaimWorkload(), GovernanceWorkload(), MemoryWorkload(), MeaningWorkload(),
        ExpiryWorkload(), LivesWorkload(), PoliciesWorkload(), ApprovalsWorkload(), BackupWorkload(), WebhookWorkload(),
        MeshWorkload(), TitleWorkload.plain, TitleWorkload.delayed, RulesWorkload(), KeysWorkload(), RightsWorkload(),
        SignaturesWorkload(), WatchWorkload(), LeaseWorkload(), HistoryWorkload(), ErasureWorkload(), RecordWorkload(),
        FleetWorkload(), ChangesWorkload(), FactsWorkload(),
    ]
    /// Looks up a workload by name, and throws an error that lists the valid names if there is none.
    public static func named(_ name: String) throws(HarnessError) -> any Workload {
        guard let found = all.first(where: { $0.name == name }) else {
            throw HarnessError(
                "unknown workload '\(name)'; valid workloads: \(all.map(\.name).joined(separator: ", "))")
        }
        return found
    }
}
