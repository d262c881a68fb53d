import MeshSimulator
import Testing

/// Runs the title workload on simulated federated stores. `make mesh-sim` runs more seeds.
@Suite struct MeshRunTests {
    /// The last two seeds import and then archive a memory whose deletion has not been sent yet.
    @Test(arguments: Array(UInt64(1)...20) + [329, 480])
    func `no acknowledged memory is lost`(seed: UInt64) async throws {
        let check = try await MeshRun(seed: seed).perform()
        #expect(check.validity == .valid, "\(check.violations.first?.text ?? "")")
    }

    @Test func `the merge rules of feature level 7 are detected as losing memories`() async throws {
        var texts: [String] = []
        for seed in UInt64(1)...20 where !texts.contains(where: { $0.contains("has lost") }) {
            texts += try await MeshRun(seed: seed, level: 7).perform().violations.map(\.text)
        }
        #expect(texts.contains { $0.contains("has lost") })
    }
}
