// The background process that stores a conversation.

import ArgumentParser
import ClusterTools
import Foundation
import Mining
import Posix
import StoreAccess
import TextFormats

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
        @Flag var retry = false
        @OptionGroup var client: ClientArguments

        func run() async throws {
            try await DeliveryLog.lock(transcript)
            let pending = queue.map { PendingCapture(transcript, queue: $0) }
            let until = retry ? try pending?.resume() : nil
            if !retry { try pending?.begin() } else if until == nil { return }
            let summary: MineSummary
            do { summary = try await mine(until: until) } catch {
                let cause = "\(error)".split(separator: "\n").first ?? ""
                let remedy =
                    pending == nil ? "" : ". \(transcript) is sent again after the next answer to the same store."
                ProcessLifecycle.end(ExitStatus.failure, saying: "Error: \(cause)\(remedy)")
            }
            if summary.refused == 0 { try pending?.finish() }
            for namespace in summary.namespaces { print("Namespace: \(namespace)") }
            for line in [summary.memoryCounts] + summary.details(messagesMin: Self.messagesMin) { print(line) }
            if summary.errors > 0 { throw ExitCode(ExitStatus.failure) }
        }

        private func mine(until: Instant?) async throws -> MineSummary {
            var options = Miner.Options(tier: "long", expiresAt: nil)
            options.namespace = try await client.namespace(namespace) + "/conversations"
            options.messagesMin = Self.messagesMin
            options.until = until
            options.isCapture = true
            let agent = try CallerIdentity.agentID(flag: agentId)
            let isNamed = [agentId, ProcessInfo.processInfo.environment["AI_MEMORY_AGENT_ID"]].contains(agent)
            let store = StoreClient(
                endpoints: try await client.memoryEndpoints(), options: client.options(agentID: agent))
            let miner = try Miner(options) { (store, isNamed ? agent : try await store.agentOfKey()) }
            return try await miner.run([PendingCapture.location(of: transcript)])
        }
    }
}
