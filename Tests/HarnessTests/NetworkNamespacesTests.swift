import Foundation
import Synchronization
import Testing

@testable import Harness

/// Tests the setup of network namespaces against a fake command runner.
@Suite(.timeLimit(.minutes(1))) struct NetworkNamespacesTests {
    /// Records every command without running it. Commands that contain the word `missing` fail.
    private final class FakeSystem: Sendable {
        private let seen = Mutex<[[String]]>([])
        private let missing: String?
        init(without missing: String? = nil) { self.missing = missing }

        func run(_ words: [String]) throws(HarnessError) -> String {
            seen.withLock { $0.append(words) }
            if let missing, words.contains(missing) { throw HarnessError("\(missing) is not there") }
            return ""
        }

        /// Returns the next argument of every recorded command that starts with `words`.
        func objects(of words: String...) -> [String] {
            seen.withLock { $0 }.filter { $0.starts(with: words) }.compactMap { $0.dropFirst(words.count).first }
        }
    }

    @Test func `created namespaces and links are removed when the last setup step fails`() async throws {
        let directory = NSTemporaryDirectory() + "mneme-namespaces-\(UInt64.random(in: .min ... .max))"
        try RunDirectory.make(directory)
        let guardian = try CleanupGuardian(listPath: directory + "/running", removing: "")
        let system = FakeSystem(without: "nft")
        await #expect(throws: HarnessError.self) {
            _ = try await NetworkNamespaces(count: 3, guardian: guardian) {
                (words: [String]) async throws(HarnessError) -> String in try system.run(words)
            }
        }
        guardian.dismiss()
        try RunDirectory.remove(directory)

        let made = system.objects(of: "ip", "netns", "add")
        #expect(made.count == 4, "one for each node, and one for the bridge")
        #expect(Set(system.objects(of: "ip", "netns", "del")) == Set(made))
        let pair = system.objects(of: "ip", "link", "add")
        #expect(pair.count == 1 && system.objects(of: "ip", "link", "del") == pair)
    }

    @Test(arguments: ["ip", "nft"])
    func `a missing tool is reported before anything is created`(tool: String) async {
        let system = FakeSystem(without: tool)
        let problem = await NetworkNamespaces.unavailableReason {
            (words: [String]) async throws(HarnessError) -> String in try system.run(words)
        }
        #expect(problem?.hasPrefix("\(tool) is not installed") == true)
        #expect(system.objects(of: "ip", "netns", "add").isEmpty)
    }

    @Test func `the capability probe succeeds and removes its test namespace`() async {
        let system = FakeSystem()
        let problem = await NetworkNamespaces.unavailableReason {
            (words: [String]) async throws(HarnessError) -> String in try system.run(words)
        }
        #expect(problem == nil)
        let made = system.objects(of: "ip", "netns", "add")
        #expect(made.count == 1 && system.objects(of: "ip", "netns", "del") == made)
    }
}
