import ClusterTools
import Foundation
import Harness
import Posix
import Testing

/// Runs the fault harness on real nodes for a few seconds. `make chaos` runs it for longer.
@Suite(.serialized) struct HarnessEndToEndTests {
    private func run(
        _ workload: String, _ faults: [String], sabotage: Sabotage? = nil, lie: Lie? = nil, usesTLS: Bool = false
    ) async throws -> RunResult {
        let directory = try TemporaryDirectory(prefix: "mneme-harness")
        var options = RunOptions(
            workload: workload, faults: faults, seed: 7, directory: directory.path, executable: MnemeProcess.executable,
            libraries: "")
        options.nodes = workload == "fleet" ? 1 : 3
        options.seconds = 6
        options.rate = 60
        options.clients = 6
        options.sabotage = sabotage
        options.lie = lie
        if sabotage != nil { options.proofTime = .zero }
        options.usesTLS = usesTLS
        let result = try await Run(options) { _ in }.run()
        let files = try FileManager.default.contentsOfDirectory(atPath: directory.path)
        #expect(files.contains("report.html") && files.contains("history.jsonl"))
        #expect(result.verdict != .valid || !files.contains("data"), "the nodes' files are left behind")
        try directory.remove()
        return result
    }

    @Test(.timeLimit(.minutes(3)), arguments: [false, true])
    func `three nodes pass all checks under verified kills and partitions`(usesTLS: Bool) async throws {
        let result = try await run("register", ["kill", "partition"], usesTLS: usesTLS)
        for judgement in result.judgements {
            let findings = judgement.violations + judgement.unknownReasons
            #expect(judgement.validity == .valid, "\(judgement.name): \(findings.map(\.text))")
        }
        #expect(result.faults.values.allSatisfy { $0.proven > 0 } && result.faults.count == 2)
        #expect(result.acknowledged > 50)
    }

    @Test(.timeLimit(.minutes(3)))
    func `three shards keep their guarantees while subtrees move and the root is killed`() async throws {
        let result = try await run("fleet", ["root-down"])
        for judgement in result.judgements {
            #expect(judgement.violations.isEmpty, "\(judgement.name): \(judgement.violations.map(\.text))")
        }
        // On a slow machine, a run this short may not reach every kind of operation.
        let decided = result.judgements.filter { $0.validity == .valid }.map(\.name)
        #expect(Set(decided).isSuperset(of: ["ownership", "faults", "promises"]))
    }

    @Test(.timeLimit(.minutes(3)))
    func `the workload set compares contents`() async throws {
        let lie = try #require(Lie.all.first { $0.name == "memories-altered" })
        let result = try await run("set", [], lie: lie)
        #expect(result.judgements.first { $0.name == "set" }?.validity == .invalid)
    }

    @Test(.timeLimit(.minutes(3)))
    func `a run whose kills hit no process does not pass`() async throws {
        #expect(try await run("register", ["kill"], sabotage: .deadTargets).verdict == .unknown)
    }
}
