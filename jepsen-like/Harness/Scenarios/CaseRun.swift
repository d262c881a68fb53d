import ClusterTools
import HistoryCheckers
import JSON
import Posix

/// The outcome of one named case.
public struct CaseResult: Sendable {
    public var number: String
    /// Nil if the case passed.
    public var failure: CaseFailure?
    /// The duration of the case, excluding the start of the cluster.
    public var milliseconds: Int64
    /// The number of attempts, each on a new cluster, that were needed to set up the situation.
    public var tries = 1

    public init(number: String, failure: CaseFailure?, milliseconds: Int64) {
        self.number = number
        self.failure = failure
        self.milliseconds = milliseconds
    }
}

/// Runs one named case on a new cluster.
///
/// A case also fails if the nodes differ afterwards. The nodes' data is kept only as evidence of a failed case.
public struct CaseRun: Sendable {
    private static let settleLimit = Duration.seconds(60)

    private let scenario: NamedCase
    private let options: RunOptions

    /// - Parameter options: Only `directory`, `executable`, `libraries`, `seed` and `keepsData` are used.
    public init(_ scenario: NamedCase, _ options: RunOptions) {
        self.scenario = scenario
        self.options = options
    }

    /// Starts the cluster, runs the case and cleans up. Throws only if the harness itself fails.
    public func run() async throws(HarnessError) -> CaseResult {
        let data = options.directory + "/data"
        try RunDirectory.make(data)
        let guardian = try CleanupGuardian(
            listPath: options.directory + "/running", removing: options.keepsData ? "" : data)
        let outcome: Result<CaseResult, HarnessError>
        do throws(HarnessError) {
            let database = try await makeDatabase(data, guardian)
            do throws(HarnessError) {
                outcome = .success(try await run(database))
            } catch {
                outcome = .failure(error)
            }
            await database.stop()
        } catch {
            outcome = .failure(error)
        }
        // Keep the nodes' data as evidence if the case did not pass, unless it was interrupted.
        var isEvidence = !Task.isCancelled
        if case .success(let result) = outcome, result.failure == nil {
            isEvidence = false
            try RunDirectory.markAsPassed(options.directory)
        }
        if !isEvidence, !options.keepsData { try RunDirectory.remove(data) }
        guardian.dismiss()
        // A cluster that fails to start is a violation too, although the case never ran.
        if case .failure(let error) = outcome, error.isFinding {
            return CaseResult(number: scenario.number, failure: .broken(error.description), milliseconds: 0)
        }
        return try outcome.get()
    }

    private func makeDatabase(_ data: String, _ guardian: CleanupGuardian) async throws(HarnessError) -> MnemeDatabase {
        var mneme = MnemeDatabase.Options(executable: options.executable, directory: data)
        mneme.initialMemberCount = scenario.initialMemberCount
        mneme.joinerCount = scenario.joinerCount
        mneme.seed = options.seed
        if scenario.hasShims { mneme.shims = try Shims(libraries: options.libraries, directory: data + "/shims") }
        return try await MnemeDatabase(mneme, guardian: guardian)
    }

    private func run(_ database: MnemeDatabase) async throws(HarnessError) -> CaseResult {
        let header = JSONObject([("case", .string(scenario.number)), ("title", .string(scenario.title))])
        let recorder = try Recorder(path: options.directory + "/history.jsonl", header: header)
        let bed = TestBed(
            database: database, recorder: recorder, seed: options.seed, directory: options.directory + "/data")
        let initialMembers = Array(0..<scenario.initialMemberCount)
        for nodeIndex in initialMembers { try await database.start(nodeIndex) }
        try await database.waitUntilSettled(initialMembers, within: Self.settleLimit)
        let fixture = CaseFixture(bed: bed, mneme: database)
        let begun = ContinuousClock.now
        let failure = await runCase(fixture)
        var result = CaseResult(
            number: scenario.number, failure: failure, milliseconds: (ContinuousClock.now - begun).milliseconds)
        if failure == nil {
            do throws(CaseFailure) { try await Self.compare(fixture) } catch { result.failure = error }
        }
        switch result.failure {
        case .broken: break
        case nil, .unprovoked:
            // A crash or wire violation counts even if the case failed to set up its situation.
            if let violation = await Self.violation(database) { result.failure = .broken(violation) }
        }
        try recorder.finish(["failure": result.failure.map { .string($0.description) } ?? .null])
        return result
    }

    /// Runs the case. On Ctrl-C the nodes are killed immediately, which ends any request that the case is waiting for.
    private func runCase(_ fixture: CaseFixture) async -> CaseFailure? {
        await withTaskCancellationHandler {
            do throws(CaseFailure) {
                try await scenario.run(fixture)
                return nil
            } catch {
                return error
            }
        } onCancel: {
            for node in fixture.mneme.nodes { node.killWithoutWaiting() }
        }
    }

    /// Heals the cluster and checks that all nodes hold identical rows, which every case requires.
    private static func compare(_ fixture: CaseFixture) async throws(CaseFailure) {
        let mneme = fixture.mneme
        await fixture.heal()
        for nodeIndex in 0..<mneme.initialMemberCount {
            try await CaseFailure.harness { () async throws(HarnessError) in try await mneme.start(nodeIndex) }
        }
        let nodeIndices = fixture.running.map(\.index)
        try await CaseFailure.harness { () async throws(HarnessError) in
            try await mneme.waitUntilSettled(nodeIndices, within: settleLimit)
        }
        let report: DigestComparison.Report
        do throws(ToolError) {
            report = try await DigestComparison(nodeIndices.map(mneme.endpoint)).run(content: true)
        } catch {
            throw .unprovoked("the nodes could not be compared: \(error)")
        }
        if let difference = report.differences.first { throw .broken("the nodes differ afterwards: \(difference)") }
    }

    /// Returns the first violation seen on the wire or in the nodes' logs and exits.
    private static func violation(_ mneme: MnemeDatabase) async -> String? {
        if let violation = await mneme.proxy?.violations().first { return violation }
        return NodeLogs.check(mneme.nodes).violations.first?.text
    }
}
