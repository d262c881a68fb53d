import ClusterTools
import HistoryCheckers
/// Plays one named case on a cluster of its own.
///
/// A case fails if its nodes differ afterwards. Nothing is left behind but the evidence of a failed case.
import JSON
import Posix

public struct CaseResult: Sendable {
    public var number: String
    /// nil: the promise was held.
    public var failure: CaseFailure?
    /// Of the case itself, without the start of the cluster.
    public var milliseconds: Int64
    /// How often it was played, each time on a new cluster, until the situation came about.
    public var tries = 1

    public init(number: String, failure: CaseFailure?, milliseconds: Int64) {
        self.number = number
        self.failure = failure
        self.milliseconds = milliseconds
    }
}

public struct CaseRun: Sendable {
    private static let settleLimit = Duration.seconds(60)

    private let scenario: NamedCase
    private let options: RunOptions

    /// - Parameter options: directory, executable, libraries and seed are used.
    public init(_ scenario: NamedCase, _ options: RunOptions) {
        self.scenario = scenario
        self.options = options
    }

    public func run() async throws(HarnessError) -> CaseResult {
        let data = options.directory + "/data"
        try RunDirectory.remove(data)
        try RunDirectory.make(data)
        let guardian = try Guardian(listPath: options.directory + "/running", removing: options.keepsData ? "" : data)
        let outcome: Result<CaseResult, HarnessError>
        do throws(HarnessError) {
            let database = try await makeDatabase(data, guardian)
            do throws(HarnessError) {
                outcome = .success(try await run(database, guardian))
            } catch {
                outcome = .failure(error)
            }
            await database.stop()
        } catch {
            outcome = .failure(error)
        }
        // Of a case that did not hold the data is evidence; of one that was interrupted it is litter.
        var isEvidence = !Task.isCancelled
        if case .success(let result) = outcome, result.failure == nil { isEvidence = false }
        if !isEvidence, !options.keepsData { try RunDirectory.remove(data) }
        guardian.dismiss()
        // A cluster that does not even come up breaks a promise too, though there was nothing to play on.
        if case .failure(let error) = outcome, error.isFinding {
            return CaseResult(number: scenario.number, failure: .broken(error.description), milliseconds: 0)
        }
        return try outcome.get()
    }

    private func makeDatabase(_ data: String, _ guardian: Guardian) async throws(HarnessError) -> MnemeDatabase {
        var mneme = MnemeDatabase.Options(executable: options.executable, directory: data)
        mneme.founders = scenario.founders
        mneme.joiners = scenario.joiners
        mneme.seed = options.seed
        if scenario.hasShims { mneme.shims = try Shims(libraries: options.libraries, directory: data + "/shims") }
        return try await MnemeDatabase(mneme, guardian: guardian)
    }

    private func run(_ database: MnemeDatabase, _ guardian: Guardian) async throws(HarnessError) -> CaseResult {
        let header = JSONObject([("case", .string(scenario.number)), ("title", .string(scenario.title))])
        let recorder = try Recorder(path: options.directory + "/history.jsonl", header: header)
        let bed = TestBed(
            database: database, recorder: recorder, guardian: guardian, seed: options.seed,
            directory: options.directory + "/data")
        let founders = Array(0..<scenario.founders)
        for place in founders { try await database.start(place) }
        try await database.settled(founders, within: Self.settleLimit)
        let stage = CaseStage(bed: bed, mneme: database)
        let begun = ContinuousClock.now
        let failure = await play(stage)
        var result = CaseResult(
            number: scenario.number, failure: failure, milliseconds: (ContinuousClock.now - begun).milliseconds)
        if failure == nil {
            do throws(CaseFailure) { try await Self.compare(stage) } catch { result.failure = error }
        }
        switch result.failure {
        case .broken: break
        case nil, .unprovoked:
            // That a situation did not come about excuses no crash on the way there.
            if let violation = await Self.violation(database) { result.failure = .broken(violation) }
        }
        try recorder.finish(["failure": result.failure.map { .string($0.description) } ?? .null])
        return result
    }

    /// After Ctrl-C the nodes die at once, and with them whatever the case waits for.
    private func play(_ stage: CaseStage) async -> CaseFailure? {
        await withTaskCancellationHandler {
            do throws(CaseFailure) {
                try await scenario.play(stage)
                return nil
            } catch {
                return error
            }
        } onCancel: {
            for node in stage.mneme.nodes { node.killAtOnce() }
        }
    }

    /// Whatever the case was about: in the end all nodes hold the same, down to the last row.
    private static func compare(_ stage: CaseStage) async throws(CaseFailure) {
        let mneme = stage.mneme
        await stage.heal()
        for place in 0..<mneme.founderCount {
            try await CaseFailure.harness { () async throws(HarnessError) in try await mneme.start(place) }
        }
        let places = stage.running.map(\.place)
        try await CaseFailure.harness { () async throws(HarnessError) in
            try await mneme.settled(places, within: settleLimit)
        }
        let report: DigestComparison.Report
        do throws(ToolError) {
            report = try await DigestComparison(places.map(mneme.endpoint)).run(content: true)
        } catch {
            throw .unprovoked("the nodes could not be compared: \(error)")
        }
        if let difference = report.differences.first { throw .broken("the nodes differ afterwards: \(difference)") }
    }

    /// What the messages between the nodes prove wrong, or a node that crashed.
    private static func violation(_ mneme: MnemeDatabase) async -> String? {
        if let violation = await mneme.proxy?.violations().first { return violation }
        return NodeLogs.judge(mneme.nodes).violations.first?.text
    }
}
