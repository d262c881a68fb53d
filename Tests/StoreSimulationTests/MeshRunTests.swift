import MeshSimulator
import Testing

/// The title workload on simulated stores that federate. `make mesh-sim` runs more seeds.
@Suite struct MeshRunTests {
    /// The last two seeds import and then archive a memory whose deletion has not been sent yet.
    @Test(arguments: Array(UInt64(1)...20) + [329, 480])
    func `no acknowledged memory is lost`(seed: UInt64) async throws {
        let judgement = try await MeshRun(seed: seed).perform()
        #expect(judgement.result == .valid, "\(judgement.violations.first?.text ?? "")")
    }

    @Test func `the merge rules of feature level 7 are found to lose memories`() async throws {
        var texts: [String] = []
        for seed in UInt64(1)...20 where !texts.contains(where: { $0.contains("has lost") }) {
            texts += try await MeshRun(seed: seed, level: 7).perform().violations.map(\.text)
        }
        #expect(texts.contains { $0.contains("has lost") })
    }
}
