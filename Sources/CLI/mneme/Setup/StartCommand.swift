import ArgumentParser
import ClusterTools
import JSON
import PersonalNode

/// `mneme start`: gives a project or a test its own store. The Python package runs it, and relies on the JSON fields.
struct StartCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Start the node of a directory and print its endpoint.",
        discussion: """
            The node runs in the background, and stops after five minutes without a connection. If it is already \
            running, only the endpoint is printed.

              export MNEME_ENDPOINTS="$(mneme start ./memory)"
              mneme personal stop --directory ./memory
            """)

    @Argument(help: "Directory of the store; created if missing. (default: your own)", completion: .directory)
    var directory: String?
    @Option(help: "Seconds to wait for the node.") var timeout: UInt32 = 60
    @Flag(help: "Print one line of JSON.") var json = false

    func run() async throws {
        let node = try PersonalCommand.chosenNode(in: directory)
        try await node.ensureRunning(until: .now + .seconds(timeout))
        let endpoint = "\(node.directory.endpoint)"
        let info: JSONValue = ["endpoint": .string(endpoint), "model_missing": .bool(ModelOffer.isModelMissing)]
        Console.write((json ? info.text : endpoint) + "\n")
    }
}
