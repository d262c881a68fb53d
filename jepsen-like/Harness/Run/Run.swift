import ClusterTools
import Foundation
import HistoryCheckers
import JSON
import Report

/// The checkers' results and the operation and fault counts of a finished run.
public struct RunResult: Sendable {
    public var options: RunOptions
    public var judgements: [CheckResult]
    public var recoveries: [FaultRecovery]
    public var faults: [String: FaultSchedule.Tally]
    public var calls: Int
    public var acknowledged: Int
    /// The number of operations with an unknown outcome.
    public var unknown: Int

    public var verdict: CheckResult.Validity { judgements.overallValidity }
}

/// One test run: starts a cluster, runs a workload under faults, heals the cluster, reads it a final time and checks
/// the history.
///
/// The run always cleans up its processes and namespaces. It does not pass if something could not be checked.
public struct Run: Sendable {
    public let options: RunOptions
    private let log: @Sendable (String) -> Void

    /// - Parameter log: Receives short progress messages.
    public init(_ options: RunOptions, log: @escaping @Sendable (String) -> Void) {
        self.options = options
        self.log = log
    }

    /// Performs the run, and writes its history and report to the run's directory.
    /// - Throws: If the harness itself fails. A failure of the database is returned in the result instead.
    public func run() async throws(HarnessError) -> RunResult {
        if let problem = options.validationError() { throw HarnessError(problem) }
        let workload = try Workloads.named(options.workload)
        if workload.shardCount > 1, let problem = options.fleetError() { throw HarnessError(problem) }
        let data = options.directory + "/data"
        try RunDirectory.remove(data)
        try RunDirectory.make(data)
        // Remove the output of an earlier run with the same name, which could be mistaken for this run's.
        for name in ["history.jsonl", "report.html"] { try RunDirectory.remove("\(options.directory)/\(name)") }
        let guardian = try CleanupGuardian(
            listPath: options.directory + "/running", removing: options.keepsData ? "" : data)
        var namespaces: NetworkNamespaces?
        var mesh: StoreMesh?
        let outcome: Result<RunResult, HarnessError>
        do throws(HarnessError) {
            if options.usesNamespaces {
                if let problem = await NetworkNamespaces.unavailableReason() {
                    throw HarnessError("--namespaces: \(problem)")
                }
                namespaces = try await NetworkNamespaces(count: options.nodes, guardian: guardian)
            }
            if workload.isInMesh { mesh = try await StoreMesh(options, directory: data + "/mesh", guardian: guardian) }
            let database = try await makeDatabase(data, guardian, namespaces, mesh)
            outcome = await attempt { [mesh] () async throws(HarnessError) in
                try await run(workload, database, guardian, mesh)
            }
            await database.stop()
        } catch {
            outcome = .failure(error)
        }
        await mesh?.stop()
        await namespaces?.remove()
        // Keep the nodes' data as evidence if the run did not pass, unless it was interrupted.
        var isEvidence = !Task.isCancelled
        if case .success(let result) = outcome, result.verdict == .valid { isEvidence = false }
        if !isEvidence && !options.keepsData { try RunDirectory.remove(data) }
        guardian.dismiss()
        // Nodes that fail to start are a violation too, although there is no history to check.
        if case .failure(let error) = outcome, error.isFinding {
            var recovery = CheckResult("recovery")
            recovery.addViolation(error.description)
            return RunResult(
                options: options, judgements: [recovery], recoveries: [], faults: [:], calls: 0, acknowledged: 0,
                unknown: 0)
        }
        return try outcome.get()
    }

    private func attempt<Value>(
        _ body: () async throws(HarnessError) -> Value
    ) async -> Result<Value, HarnessError> {
        do throws(HarnessError) { return .success(try await body()) } catch { return .failure(error) }
    }

    private func makeDatabase(
        _ data: String, _ guardian: CleanupGuardian, _ namespaces: NetworkNamespaces?, _ mesh: StoreMesh?
    ) async throws(HarnessError) -> any Database {
        if options.database == .etcd {
            var etcd = EtcdDatabase.Options(directory: data)
            etcd.initialMemberCount = options.nodes
            etcd.seed = options.seed
            etcd.readsAreSerializable = options.readsAreSerializable
            return try await EtcdDatabase(etcd, guardian: guardian)
        }
        var mneme = MnemeDatabase.Options(executable: options.executable, directory: data)
        mneme.initialMemberCount = options.nodes
        mneme.shardCount = try Workloads.named(options.workload).shardCount
        mneme.seed = options.seed
        mneme.modelDirectory = options.modelDirectory
        mneme.usesTLS = options.usesTLS
        if options.usesDefaultSettings { mneme.serveArguments = [] }
        // The other stores of a mesh and the store proxy use plain HTTP.
        if options.usesTLS, mesh != nil { mneme.serveArguments += ["--allow-plain", "clients"] }
        mneme.namespaces = namespaces
        mneme.mutant = options.mutant
        mneme.mutantNodes = options.mutantNodes
        mneme.isTestBuild = options.isTestBuild || options.mutant != nil
        let wanted = try Workloads.named(options.workload).serveArguments
        mneme.serveArguments += options.serveArguments + wanted.filter { !options.serveArguments.contains($0) }
        mneme.serveArguments += mesh?.clusterArguments ?? []
        mneme.hasSmallDisks = options.smallDisksDataMebibytes != nil
        if options.faults.contains(where: Nemeses.wantsShims) || mneme.hasSmallDisks {
            mneme.shims = try Shims(
                libraries: options.libraries, directory: data + "/shims", isLoaded: options.sabotage != .missingShim)
        }
        if let other = options.otherExecutable {
            // The first half of the nodes starts on the other build. A node that restarts gets the build under test.
            mneme.firstExecutables = { [nodes = options.nodes] nodeIndex in nodeIndex < (nodes + 1) / 2 ? other : nil }
        }
        return try await MnemeDatabase(mneme, guardian: guardian)
    }

    // MARK: Phases of a run

    private func run(
        _ workload: any Workload, _ database: any Database, _ guardian: CleanupGuardian, _ mesh: StoreMesh?
    ) async throws(HarnessError) -> RunResult {
        if let problem = workload.unsupportedReason(with: database) { throw HarnessError(problem) }
        let recorder = try Recorder(path: options.directory + "/history.jsonl", header: try await header(database))
        let bed = TestBed(
            database: database, recorder: recorder, guardian: guardian, seed: options.seed,
            directory: options.directory + "/data", sabotage: options.sabotage,
            isClientBroken: options.clientMutant, mesh: mesh)
        let disks = try SmallDisks(options, bed)
        try await begin(workload, bed, disks)

        let schedule = try await FaultSchedule(
            bed: bed, names: options.faults, quietMilliseconds: options.quietMilliseconds, goal: options.goal)
        for skipped in schedule.skipped { log("\(skipped.name) is skipped: \(skipped.reason)") }
        let monitor = StatusMonitor(bed: bed)
        log("\(options.clients) clients: \(workload.summary)")
        async let monitoring: Void = monitor.run()
        let following = Task { await disks?.growWithData(bed) }
        defer { following.cancel() }
        async let working: [Worker] = ClientPool(bed: bed, workload: workload, options: options).work()
        async let probing: Void = ServiceMonitor(bed: bed, faults: options.faults)?.run() ?? ()
        async let checkpoints = options.usesDefaultSettings ? [CheckpointLoad(bed: bed).run()] : []
        await pause(.seconds(1))
        let injecting = await attempt { () async throws(HarnessError) in
            try await schedule.run(for: .seconds(options.seconds), proofTime: options.proofTime)
        }
        bed.stopClients()
        await probing
        let checkpointResults = await checkpoints
        var workers = await working
        log("healing the cluster and running the final reads")
        var recovery = CheckResult("recovery")
        do throws(HarnessError) {
            // A node that failed to recover during the run may still recover now, but the earlier failure remains a
            // violation.
            let healing = await attempt { () async throws(HarnessError) in try await heal(bed) }
            for case .failure(let error) in [injecting, healing] {
                guard error.isFinding else { throw error }
                recovery.addViolation(error.description)
            }
        } catch {
            bed.end()
            await monitoring
            throw error
        }
        recorder.nemesis("final", [:])
        workers = await ClientPool(bed: bed, workload: workload, options: options).finish(workers)
        let last = await [FleetCensus.check(bed), Convergence.check(bed), disks?.check(bed)].compactMap(\.self)
        bed.end()
        await monitoring
        await bed.stopReceivers()
        let ends = await checkCleanShutdown(database.nodes + (mesh?.single.nodes ?? []))
        return try await check(
            workload, bed, schedule, [recovery, monitor.check(), ends] + last + checkpointResults)
    }

    private func begin(_ workload: any Workload, _ bed: TestBed, _ disks: SmallDisks?) async throws(HarnessError) {
        let database = bed.database
        log("starting \(database.initialMemberCount) nodes of \(database.name)")
        for nodeIndex in 0..<database.initialMemberCount { try await database.start(nodeIndex) }
        try await database.waitUntilAllSettled(within: .seconds(60))
        if let mutant = options.mutant { try requireMutant(mutant, database) }
        try await disks?.preload()
        try await workload.prepare(bed)
    }

    /// Verifies that the nodes enabled the mutant. A normal build ignores the variable and would look like an
    /// undetected mutant.
    private func requireMutant(_ mutant: String, _ database: any Database) throws(HarnessError) {
        for (nodeIndex, node) in database.nodes.enumerated() where options.mutantNodes?.contains(nodeIndex) ?? true {
            let log = String(decoding: FileManager.default.contents(atPath: node.logPath) ?? Data(), as: UTF8.self)
            guard log.contains("a bug on purpose: \(mutant)") else {
                throw HarnessError("\(options.executable) has no mutants: build it with MNEME_MUTANTS=1")
            }
        }
    }

    /// Opens every link, starts or resumes every node, and waits until all have applied the committed entries.
    private func heal(_ bed: TestBed) async throws(HarnessError) {
        let database = bed.database
        await database.proxy?.healAll()
        for nodeIndex in 0..<database.initialMemberCount {
            if database.nodes[nodeIndex].isPaused { _ = database.nodes[nodeIndex].resume() }
            try await database.start(nodeIndex)
        }
        try await database.waitUntilAllSettled(within: .seconds(60))
        try await bed.mesh?.heal()
    }

    /// Stops the nodes with SIGTERM, and checks that each exits in time and, for Mneme, with status 0.
    private func checkCleanShutdown(_ nodes: [NodeProcess]) async -> CheckResult {
        var judgement = CheckResult("orderly-end")
        for node in nodes where node.isRunning {
            do throws(HarnessError) {
                let exit = try await node.stop()
                if exit != .code(0), options.database == .mneme {
                    judgement.addViolation(
                        "\(node.name) was asked to stop and exited with \(exit?.description ?? "nothing")")
                }
            } catch {
                judgement.addViolation(error.description)
            }
        }
        return judgement
    }

    private func header(_ database: any Database) async throws(HarnessError) -> JSONObject {
        var capabilities = JSONObject()
        capabilities["proxy"] = .bool(database.proxy != nil)
        capabilities["namespaces"] = .bool(options.usesNamespaces)
        let builds = try await TestedBuilds.names(options)
        return JSONObject([
            ("builds", .array(builds.map { .string($0) })), ("kernel", .string(try await TestedBuilds.kernel())),
            ("database", .string(database.name)), ("workload", .string(options.workload)),
            ("nemesis", .array(options.faults.map { .string($0) })),
            ("seed", .integer(Int64(bitPattern: options.seed))),
            ("nodes", .array(database.nodes.map { .string($0.name) })), ("seconds", .integer(Int64(options.seconds))),
            ("rate", .integer(Int64(options.rate))), ("clients", .integer(Int64(options.clients))),
            ("started", .string(ISO8601DateFormatter().string(from: Date()))),
            ("capabilities", .object(capabilities)), ("command", .string(options.command)),
        ])
    }

    // MARK: Checking

    private func check(
        _ workload: any Workload, _ bed: TestBed, _ schedule: FaultSchedule, _ others: [CheckResult]
    ) async throws(HarnessError) -> RunResult {
        log("checking \(bed.recorder.events.count) events")
        let events = options.sabotage == .blindJudges ? [] : bed.recorder.events
        let history = CheckerSuite(workload: workload, sabotage: options.sabotage)
        var (judgements, calls, recoveries) = history.check(events)
        judgements += others
        judgements.append(schedule.check(skippedCountsAsDone: options.sabotage == .skippedCountsAsDone))
        judgements.append(NodeLogs.check(bed.database.nodes + (bed.mesh?.processes ?? [])))
        // With TLS the proxy cannot read messages, so a passing wire check would be misleading.
        if let proxy = bed.database.proxy, !options.usesTLS {
            var wire = CheckResult("wire")
            for violation in await proxy.violations() { wire.addViolation(violation) }
            judgements.append(wire)
        }
        judgements.append(HarnessChecker.check(events, calls, bed.database, schedule, options))
        try bed.recorder.finish(.array(judgements.map(\.json)))
        try writeReport(bed.recorder, judgements, schedule)
        return RunResult(
            options: options, judgements: judgements, recoveries: recoveries, faults: schedule.results,
            calls: calls.count, acknowledged: calls.count { $0.outcome == .ok },
            unknown: calls.count { $0.outcome == .unknown })
    }

    private func writeReport(
        _ recorder: Recorder, _ judgements: [CheckResult], _ schedule: FaultSchedule
    ) throws(HarnessError) {
        let path = options.directory + "/history.jsonl"
        guard let bytes = FileManager.default.contents(atPath: path) else { throw HarnessError("cannot read \(path)") }
        var history: RunHistory
        do throws(HistoryError) { history = try RunHistory(jsonLines: [UInt8](bytes)) } catch {
            throw HarnessError("the history cannot be read back: \(error)")
        }
        history.header["skipped"] = .array(
            schedule.skipped.map { ["nemesis": .string($0.name), "reason": .string($0.reason)] })
        let html = RunReport(history: history, judgements: judgements, command: "mneme-jepsen \(options.command)")
            .html()
        do { try Data(html.utf8).write(to: URL(fileURLWithPath: options.directory + "/report.html")) } catch {
            throw HarnessError("the report cannot be written: \(error)")
        }
    }
}
