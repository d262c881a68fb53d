// The background process that stores a conversation.

import ArgumentParser
import Mining

extension MCPCommand {
    /// `mneme mcp capture`: mines a transcript into its project. A hook starts it in the background, because finding the
    /// project can take longer than a hook may wait.
    struct Capture: AsyncParsableCommand {
        static let configuration = CommandConfiguration(commandName: "capture", shouldDisplay: false)

        @Argument var transcript: String
        @Option var namespace: String?
        @Option var agentId: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let options: [(String, String?)] = [
                ("--namespace", try await client.namespace(namespace) + "/conversations"), ("--min-messages", "2"),
                ("--agent-id", agentId), ("--endpoints", client.endpoints), ("--certs", client.certs),
            ]
            let words = options.compactMap { flag, value in value.map { "\(flag)=\($0)" } }
            try await DeliveryLog.lock(transcript)
            _ = try await LegacyDispatch.run(["mine", "--redact"] + words + ["--", transcript], isCapture: true)
        }
    }
}
