import Client
import HistoryCheckers
import JSON

/// Runs `ChangesWorkload` on a cluster that the harness did not start, while its operator causes the faults.
///
/// The run writes only below a new namespace, and removes that if it passes.
public struct ExternalRun: Sendable {
    private let options: RunOptions
    private let key: String?
    private let log: @Sendable (String) -> Void

    /// - Parameters:
    ///   - options: Only `endpoints`, `lie`, `directory`, `keepsData` and the settings of the load are used.
    ///   - log: Receives short progress messages.
    public init(_ options: RunOptions, key: String?, log: @escaping @Sendable (String) -> Void) {
        self.options = options
        self.key = key
        self.log = log
    }

    /// Performs the run, and writes its history and report to the run's directory.
    ///
    /// Cancellation ends the load early. The final reads and the checks still follow.
    public func run() async throws(HarnessError) -> RunResult {
        if let problem = options.validationError() { throw HarnessError(problem) }
        // It has no dash, because a node would take the part before a dash for a parent namespace.
        let namespace = "jepsen_" + IdempotencyKey.random().prefix(12)
        let cluster = try await ExternalCluster(
            ClientAccess(endpoints: options.endpoints, key: key, namespace: namespace))
        var proxy: LyingProxy?
        if let lie = options.lie { proxy = try await LyingProxy(lie, before: cluster.access) }
        var header = options.header(database: cluster)
        header["builds"] = .strings(cluster.versions.map { "mneme \($0)" })
        header["namespace"] = .string(namespace)
        header["unchecked"] = .strings(Self.unchecked(cluster))
        let recorder = try Recorder(path: options.directory + "/history.jsonl", header: header)
        let bed = TestBed(
            database: cluster, recorder: recorder, seed: options.seed, directory: options.directory,
            access: proxy?.access ?? cluster.access, log: log)
        // An unstructured task is not cancelled with this one.
        let running = Task { [proxy] in
            await attempt { () async throws(HarnessError) in try await run(bed, cluster, proxy) }
        }
        return try await withTaskCancellationHandler {
            await running.value
        } onCancel: {
            bed.stopClients()
            log("ending the load; after a second Ctrl-C, clean up with: \(eraseCommand(namespace))")
        }.get()
    }

    private func run(
        _ bed: TestBed, _ cluster: ExternalCluster, _ proxy: LyingProxy?
    ) async throws(HarnessError) -> RunResult {
        let workload = ChangesWorkload()
        let namespace = cluster.access.namespace
        for (node, endpoint) in zip(cluster.nodes, cluster.access.endpoints) { log("\(node.name) is \(endpoint)") }
        try await workload.prepare(bed)
        log("\(options.clients) clients write below \(namespace) for \(options.seconds) s; Ctrl-C ends that early")
        log("cause faults now, and repair them before the end")
        let monitor = StatusMonitor(bed: bed)
        let pool = ClientPool(bed: bed, workload: workload, options: options)
        async let monitoring: Void = monitor.run()
        async let watching: Void = OutageMonitor(bed: bed, cluster: cluster).run()
        async let working = pool.work()
        let lying = proxy?.start(seconds: options.seconds)
        let deadline = ContinuousClock.now + .seconds(options.seconds)
        while ContinuousClock.now < deadline, !bed.isStoppingClients { await pause(.milliseconds(100)) }
        bed.stopClients()
        lying?.cancel()
        let workers = await working
        log("reading every object from every node")
        bed.recorder.nemesis("final", [:])
        let readers = await pool.finish(workers)
        bed.end()
        await monitoring
        await watching
        log("checking \(bed.recorder.events.count) events")
        // Under other writes, no two nodes may have been seen at the same index.
        let others = await [monitor.hasCompared ? monitor.check() : nil, proxy?.check()].compactMap(\.self)
        let result = try RunResult(checking: workload, bed, options, readers: readers, schedule: nil, others: others)
        if result.verdict == .valid, !options.keepsData, await NamespaceRemoval(access: cluster.access).run() {
            log("removed \(namespace)")
        } else {
            log("\(namespace) remains in the cluster; to remove it, run: \(eraseCommand(namespace))")
        }
        return result
    }

    private func eraseCommand(_ namespace: String) -> String {
        var words = ["mneme", "erase", "--namespace", namespace]
        words += ["--endpoints", options.endpoints.map(\.url).joined(separator: ",")]
        if case .directory(let path) = options.endpoints.first?.trust { words += ["--certs", path] }
        return words.shellCommand
    }

    /// Lists what the run cannot check from outside.
    private static func unchecked(_ cluster: ExternalCluster) -> [String] {
        [
            "which faults took place, and whether a disk lost unsynced data",
            "whether a node crashed by itself, and what the nodes logged or sent to each other",
            "whether all rows of the nodes are equal; 'mneme cluster verify' compares them",
            "approvals by consensus, whose agents would be registered outside the namespace",
        ] + cluster.unlisted.map { "the member \($0), which has no endpoint" }
    }
}
