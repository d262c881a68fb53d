// The background process that stores a conversation.

import ArgumentParser
import ClusterTools
import Foundation
import Mining
import Posix
import StoreAccess

extension MCPCommand {
    /// `mneme mcp capture`: mines a transcript into its project. A hook starts it in the background, because finding the
    /// project can take longer than a hook may wait.
    struct Capture: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "capture", shouldDisplay: false)

        private static let messagesMin = 2

        @Argument var transcript: String
        @Option var namespace: String?
        @Option var agentId: String?
        /// The queue of `PendingCapture` in which a failed capture waits.
        @Option var queue: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            try await DeliveryLog.lock(transcript)
            let pending = queue.map {
                PendingCapture(transcript, in: FileManager.default.currentDirectoryPath, queue: $0)
            }
            try pending?.begin()
            let summary: MineSummary
            do { summary = try await mine() } catch {
                let cause = "\(error)".split(separator: "\n").first ?? ""
                let retry = pending == nil ? "" : "It is tried again after each answer that goes to the same store. "
                let command = "mneme mine --redact --min-messages \(Self.messagesMin) \(transcript.shellWord)"
                ProcessLifecycle.end(
                    ExitStatus.failure, saying: "Error: \(cause). \(retry)To store it yourself: \(command)")
            }
            if summary.refused == 0 { try pending?.finish() }
            for namespace in summary.namespaces { print("Namespace: \(namespace)") }
            for line in [summary.memoryCounts] + summary.details(messagesMin: Self.messagesMin) { print(line) }
            if summary.errors > 0 { throw ExitCode(ExitStatus.failure) }
        }

        private func mine() async throws -> MineSummary {
            var options = Miner.Options(tier: "long", expiresAt: nil)
            options.namespace = try await client.namespace(namespace) + "/conversations"
            options.messagesMin = Self.messagesMin
            options.redacts = true
            options.isCapture = true
            let agent = try CallerIdentity.agentID(flag: agentId)
            let isNamed = [agentId, ProcessInfo.processInfo.environment["AI_MEMORY_AGENT_ID"]].contains(agent)
            let store = StoreClient(
                endpoints: try await client.memoryEndpoints(), options: client.options(agentID: agent))
            return try await Miner(options) { (store, isNamed ? agent : try await store.agentOfKey()) }.run([transcript]
            )
        }
    }
}
