import Client
import ClusterTools
import Posix
import Synchronization

/// The steps of the demo and their narration.
extension Demo {
    func play(_ texts: SourceTexts, _ cluster: LocalCluster) async throws(ToolError) -> VerificationReport {
        console.line("Mneme demo: three nodes run on this machine, and the leader is killed during the writes.")
        console.line()
        let kill = LeaderKill(cluster: cluster)
        try cluster.startAll()
        console.step("started 3 nodes: \(cluster.endpoints.map(\.description).joined(separator: ", "))")
        let leader = try await kill.waitForLeader()
        console.step("node \(leader.nodeID) is the leader (term \(leader.term))")

        let half = texts.texts.count / 2
        let ledger = WriteLedger()
        try await storeWithoutFaults(Array(texts.texts[..<half]), kind: texts.kind, cluster, ledger)
        try await recall(texts.queries, cluster)
        let interrupted = WriteLedger()
        try await storeThroughKill(Array(texts.texts[half...]), kill, interrupted)
        let question = texts.queries[0]
        try await recall([question], cluster)
        return await verify(ledger.acknowledged + interrupted.acknowledged, cluster)
    }

    private func storeWithoutFaults(
        _ texts: [SourceText], kind: String, _ cluster: LocalCluster, _ ledger: WriteLedger
    ) async throws(ToolError) {
        let clock = ContinuousClock()
        console.step("storing \(texts.count) \(kind), round-robin through all three nodes")
        let begun = clock.now
        await load(cluster, ledger).run(next: Demo.queue(texts))
        try requireAllAcknowledged(ledger, expected: texts.count)
        let took = clock.now - begun
        console.step(
            "\(texts.count) acknowledged in \(Console.seconds(took)) s (\(Demo.rate(texts.count, took)) writes/s)")
    }

    private func recall(_ questions: [String], _ cluster: LocalCluster) async throws(ToolError) {
        let client = MemoryClient(endpoints: cluster.endpoints, options: WriteLoad.clientOptions)
        let clock = ContinuousClock()
        for (number, question) in questions.enumerated() {
            let index = number % cluster.endpoints.count
            let begun = clock.now
            let page: MemoryPage
            do throws(ClientError) {
                page = try await client.recall(
                    question, MemoryFilter(namespace: Demo.namespace, limit: 2), first: index)
            } catch {
                throw ToolError("recall '\(question)'", error)
            }
            let milliseconds = Demo.milliseconds(clock.now - begun)
            guard !page.memories.isEmpty else {
                throw ToolError("recall '\(question)' found nothing in namespace \(Demo.namespace)")
            }
            let id = cluster.layout.members[index].id
            console.step("recall \"\(question)\" through node \(id), \(milliseconds) ms:")
            for memory in page.memories {
                let firstLine = memory.content.split(separator: "\n").first.map(String.init) ?? ""
                console.line("            \(memory.title): \(firstLine.prefix(80))")
            }
        }
    }

    private func storeThroughKill(
        _ texts: [SourceText], _ kill: LeaderKill, _ ledger: WriteLedger
    ) async throws(ToolError) {
        let clock = ContinuousClock()
        let leader = try await kill.waitForLeader()
        let begun = clock.now
        console.step("storing \(texts.count) more")
        async let load: Void = load(kill.cluster, ledger).run(next: Demo.queue(texts))
        guard await ledger.waitForCount(texts.count / 3) else { throw writersStoppedError(ledger) }
        try await kill.kill(leader, ledger: ledger)
        let beforeKill = ledger.count
        console.step("killed node \(leader.nodeID), the leader, with kill -9 after \(beforeKill) of these writes")
        guard await ledger.waitForCount(beforeKill + (texts.count - beforeKill) / 2) else {
            throw writersStoppedError(ledger)
        }
        if let gap = ledger.timeToNextAcknowledgement {
            console.step(
                """
                writes continue on the other nodes: the next was acknowledged \(Demo.milliseconds(gap)) ms after the \
                kill
                """
            )
        }
        let caughtUpIn = try await kill.restart(leader)
        console.step("node \(leader.nodeID) restarted and caught up in \(Console.seconds(caughtUpIn)) s")
        await load
        try requireAllAcknowledged(ledger, expected: texts.count)
        console.step("\(texts.count) acknowledged in \(Console.seconds(clock.now - begun)) s, including the failover")
    }

    private func verify(
        _ acknowledged: [AcknowledgedMemory], _ cluster: LocalCluster
    ) async -> VerificationReport {
        console.step("verifying every acknowledged memory on each node, byte for byte")
        let report = await ClusterVerifier(cluster.endpoints).verify(acknowledged: acknowledged)
        for node in report.nodes {
            console.step(
                "node \(node.nodeID): \(node.rows) memories, applied index \(node.appliedIndex), "
                    + "digest \(node.digest.prefix(16))")
        }
        guard report.passed else { return report }
        console.line()
        console.line(
            """
            All \(report.acknowledged) acknowledged memories are on all \(report.nodes.count) nodes, with no \
            duplicates, and the nodes' states are identical.
            """
        )
        return report
    }

    private func load(_ cluster: LocalCluster, _ ledger: WriteLedger) -> WriteLoad {
        WriteLoad(endpoints: cluster.endpoints, writers: Demo.writers, ledger: ledger)
    }

    /// Returns a function that yields a store request for each text exactly once, and then nil.
    private static func queue(_ texts: [SourceText]) -> @Sendable () -> StoreRequest? {
        let handedOut = SharedCounter()
        return {
            let index = handedOut.next()
            guard index < texts.count else { return nil }
            return StoreRequest(
                title: texts[index].title, content: texts[index].content, namespace: Demo.namespace, source: "import")
        }
    }

    private func requireAllAcknowledged(_ ledger: WriteLedger, expected: Int) throws(ToolError) {
        guard ledger.count == expected else { throw writersStoppedError(ledger) }
    }

    private func writersStoppedError(_ ledger: WriteLedger) -> ToolError {
        ToolError(
            "the writers stopped after \(ledger.count) acknowledgements:\n"
                + ledger.failures.prefix(5).joined(separator: "\n"))
    }

    static func milliseconds(_ duration: Duration) -> String { "\(duration.milliseconds)" }

    private static func rate(_ count: Int, _ duration: Duration) -> Int64 {
        Int64(count) * 1000 / max(1, duration.milliseconds)
    }
}

/// An atomic counter that starts at 0 and can be shared between tasks.
final class SharedCounter: Sendable {
    private let value = Atomic<Int>(0)
    func next() -> Int { value.wrappingAdd(1, ordering: .relaxed).oldValue }
}
