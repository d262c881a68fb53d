import Foundation
import Synchronization
import Testing

@testable import Harness

/// Network namespaces on a system that only pretends to have them.
@Suite(.timeLimit(.minutes(1))) struct NetworkNamespacesTests {
    /// Notes every command and does nothing; those with one word fail.
    private final class PretendSystem: Sendable {
        private let seen = Mutex<[[String]]>([])
        private let missing: String?
        init(without missing: String? = nil) { self.missing = missing }

        func run(_ words: [String]) throws(HarnessError) -> String {
            seen.withLock { $0.append(words) }
            if let missing, words.contains(missing) { throw HarnessError("\(missing) is not there") }
            return ""
        }

        /// What commands that begin with these words are about: the next word.
        func objects(of words: String...) -> [String] {
            seen.withLock { $0 }.filter { $0.starts(with: words) }.compactMap { $0.dropFirst(words.count).first }
        }
    }

    @Test func `what was made is removed again when the set-up fails at its last step`() async throws {
        let directory = NSTemporaryDirectory() + "mneme-namespaces-\(UInt64.random(in: .min ... .max))"
        try RunDirectory.make(directory)
        let guardian = try Guardian(listPath: directory + "/running", removing: "")
        let system = PretendSystem(without: "nft")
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
    func `a tool that is missing is named before anything is made`(tool: String) async {
        let system = PretendSystem(without: tool)
        let problem = await NetworkNamespaces.problem {
            (words: [String]) async throws(HarnessError) -> String in try system.run(words)
        }
        #expect(problem?.hasPrefix("\(tool) is not installed") == true)
        #expect(system.objects(of: "ip", "netns", "add").isEmpty)
    }

    @Test func `a system that allows everything has no problem, and keeps nothing of the question`() async {
        let system = PretendSystem()
        let problem = await NetworkNamespaces.problem {
            (words: [String]) async throws(HarnessError) -> String in try system.run(words)
        }
        #expect(problem == nil)
        let made = system.objects(of: "ip", "netns", "add")
        #expect(made.count == 1 && system.objects(of: "ip", "netns", "del") == made)
    }
}
