import ClusterTools
import Foundation
import HistoryCheckers
import JSON
import Report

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

    /// Performs the run, and writes its history and report to the run's directory, which must be empty.
    /// - Throws: If the harness itself fails. A failure of the database is returned in the result instead.
    public func run() async throws(HarnessError) -> RunResult {
        if let problem = options.validationError() { throw HarnessError(problem) }
        let workload = try Workloads.named(options.workload)
        if workload.shardCount > 1, let problem = options.fleetError() { throw HarnessError(problem) }
        let data = options.directory + "/data"
        try RunDirectory.make(data)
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
                try await run(workload, database, mesh)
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
            let summary = TerminalReport(history: RunHistory(), judgements: [recovery])
            return RunResult(options: options, judgements: [recovery], summary: summary)
        }
        return try outcome.get()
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
        mneme.dialsNames = options.faults.contains(SlowNamesNemesis.kind)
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
        _ workload: any Workload, _ database: any Database, _ mesh: StoreMesh?
    ) async throws(HarnessError) -> RunResult {
        if let problem = workload.unsupportedReason(with: database) { throw HarnessError(problem) }
        let recorder = try Recorder(path: options.directory + "/history.jsonl", header: try await header(database))
        var proxy: LyingProxy?
        if let lie = options.lie { proxy = try await LyingProxy(lie, before: ClientAccess(to: database)) }
        let bed = TestBed(
            database: database, recorder: recorder, seed: options.seed, directory: options.directory + "/data",
            access: proxy?.access, sabotage: options.sabotage, isClientBroken: options.clientMutant, mesh: mesh,
            log: log)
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
        let lying = proxy?.start(seconds: options.seconds)
        let injecting = await attempt { () async throws(HarnessError) in
            try await schedule.run(for: .seconds(options.seconds), proofTime: options.proofTime)
        }
        bed.stopClients()
        lying?.cancel()
        await probing
        let checkpointResults = await checkpoints
        let workers = await working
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
        let readers = await ClientPool(bed: bed, workload: workload, options: options).finish(workers)
        let last = await [FleetCensus.check(bed), Convergence.check(bed), disks?.check(bed), proxy?.check()]
        bed.end()
        await monitoring
        await bed.stopReceivers()
        let ends = await checkCleanShutdown(database.nodes + (mesh?.single.nodes ?? []))
        log("checking \(recorder.events.count) events")
        let others = await [recovery, monitor.check(), ends] + last.compactMap(\.self) + checkNodes(bed)
        let faults = schedule.check(skippedCountsAsDone: options.sabotage == .skippedCountsAsDone)
        return try RunResult(
            checking: workload, bed, options, readers: readers, schedule: schedule,
            others: others + checkpointResults + [faults])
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

    /// Checks the nodes' logs, and the messages between them.
    private func checkNodes(_ bed: TestBed) async -> [CheckResult] {
        let logs = NodeLogs.check(bed.database.nodes + (bed.mesh?.processes ?? []))
        // With TLS the proxy cannot read messages, so a passing wire check would be misleading.
        guard let proxy = bed.database.proxy, !options.usesTLS else { return [logs] }
        var wire = CheckResult("wire")
        for violation in await proxy.violations() { wire.addViolation(violation) }
        return [logs, wire]
    }

    private func header(_ database: any Database) async throws(HarnessError) -> JSONObject {
        var header = options.header(database: database)
        header["builds"] = .strings(try await TestedBuilds.names(options))
        header["kernel"] = .string(try await TestedBuilds.kernel())
        header["capabilities"] = ["proxy": .bool(database.proxy != nil), "namespaces": .bool(options.usesNamespaces)]
        return header
    }
}
