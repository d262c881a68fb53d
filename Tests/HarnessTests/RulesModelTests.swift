import Foundation
import Harness
import Testing

@testable import TestSupport

/// Checks random requests against the reference model of the policy rules. `MNEME_RULES_REQUESTS` sets the number of
/// requests, and `MNEME_RULES_SEED` the seed.
@Suite struct RulesModelTests {
    private static func setting(_ name: String) -> Int? {
        ProcessInfo.processInfo.environment[name].flatMap { Int($0) }
    }

    @Test func `random requests of all kinds agree with the model`() async throws {
        let (wanted, seed) = (Self.setting("MNEME_RULES_REQUESTS") ?? 4_000, Self.setting("MNEME_RULES_SEED") ?? 1)
        var (count, number, seen) = (0, 0, Set<String>())
        while count < wanted {
            let node = try PolicyNode(isLocal: true)
            // The second scenario runs on a store that still has the first scenario's rows.
            for _ in 0..<2 {
                number += 1
                let now = node.fixture.clock.nanoseconds / 1_000_000_000
                var scenario = RulesScenario(number: number, seed: UInt64(seed), nowSeconds: now) { request in
                    do { return try await node.send(request) } catch { return nil }
                }
                try await scenario.run(steps: 240)
                count += scenario.requestCount
                seen.formUnion(scenario.seen)
            }
        }
        print("\(count) requests of \(number) scenarios agree with the model: \(seen.sorted().joined(separator: ", "))")
        // Require that policies actually queued and denied requests, or the run would prove little.
        #expect(seen.isSuperset(of: ["store 202", "store 403", "update 403", "approve 200", "restore 200", "get 404"]))
    }
}
