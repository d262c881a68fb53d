import MeshSimulator
import Testing

/// Runs the title workload on simulated federated stores. `make mesh-sim` runs more seeds.
@Suite struct MeshRunTests {
    /// In seeds 272 and 378, an imported row arrives through v0.6.3 before the news that its id was revived.
    /// In seed 337, a late restore gives a new time to the copy of another memory's text.
    @Test(arguments: Array(UInt64(1)...20) + [272, 329, 337, 378, 480])
    func `no acknowledged memory is lost`(seed: UInt64) async throws {
        let check = try await MeshRun(seed: seed).perform()
        #expect(check.validity == .valid, "\(check.violations.first?.text ?? "")")
    }

    @Test(arguments: UInt64(1)...20)
    func `Mneme does no harm that a third v0.6.3 node would not do`(seed: UInt64) async throws {
        #expect(try await MeshComparison(seed: seed).violations == [])
    }

    @Test(arguments: [(MeshBug.deletesPushedRows, "Mneme has dropped"), (.ignoresPushedRemovals, "removals undone")])
    func `the comparison detects an injected bug`(bug: MeshBug, fault: String) async throws {
        var violations: [String] = []
        for seed in UInt64(1)...20 where !violations.contains(where: { $0.hasPrefix(fault) }) {
            violations = try await MeshComparison(seed: seed, bug: bug).violations
        }
        #expect(violations.contains { $0.hasPrefix(fault) })
    }

    @Test func `a store that deletes pushed rows is detected as losing memories`() async throws {
        var texts: [String] = []
        for seed in UInt64(1)...20 where !texts.contains(where: { $0.contains("has lost") }) {
            texts += try await MeshRun(seed: seed, bug: .deletesPushedRows).perform().violations.map(\.text)
        }
        #expect(texts.contains { $0.contains("has lost") })
    }
}
