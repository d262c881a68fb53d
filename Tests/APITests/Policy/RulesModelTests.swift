import Foundation
import Harness
import Testing

@testable import TestSupport

/// Random requests against the model of the rules. `MNEME_RULES_REQUESTS` says how many, `MNEME_RULES_SEED` which.
@Suite struct RulesModelTests {
    private static func setting(_ name: String) -> Int? {
        ProcessInfo.processInfo.environment[name].flatMap { Int($0) }
    }

    @Test func `random requests of all kinds agree with the model`() async throws {
        let (wanted, seed) = (Self.setting("MNEME_RULES_REQUESTS") ?? 4_000, Self.setting("MNEME_RULES_SEED") ?? 1)
        var (count, number, seen) = (0, 0, Set<String>())
        while count < wanted {
            let node = try RulesNode(isLocal: true)
            // The second story has the first one's rows as neighbours.
            for _ in 0..<2 {
                number += 1
                let now = node.contract.clock.nanoseconds / 1_000_000_000
                var story = RulesStory(number: number, seed: UInt64(seed), nowSeconds: now) { request in
                    do { return try await node.send(request) } catch { return nil }
                }
                try await story.run(steps: 240)
                count += story.requestCount
                seen.formUnion(story.seen)
            }
        }
        print("\(count) requests of \(number) stories agree with the model: \(seen.sorted().joined(separator: ", "))")
        // A run in which no policy ever decided anything would prove little.
        #expect(seen.isSuperset(of: ["store 202", "store 403", "update 403", "approve 200", "restore 200", "get 404"]))
    }
}
