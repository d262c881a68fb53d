import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import PersonalNode
import Posix
import WebConsole

/// `mneme console`: prints the URL of the web console. For the user's personal node, which has no TCP port, it also
/// serves the console.
struct ConsoleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Print the URL of the web console.",
        discussion: """
            A server has the console built in. Your personal node has no TCP port, so for it this command serves the \
            console on 127.0.0.1 until Ctrl-C. It does the same for a saved connection with a key or certificates, so \
            that the browser needs neither.
            """)

    @OptionGroup var client: ClientArguments
    @Option(help: "Port to listen on for your personal node or a saved connection; 0 picks a free one.")
    var port: UInt16 = 0

    func run() async throws {
        let endpoints = try await client.memoryEndpoints()
        let options = client.options(agentID: nil)
        let hasCredentials = client.store.name != nil && (options.apiKey != nil || client.store.trust != nil)
        guard let first = endpoints.first, first.socketPath != nil || hasCredentials else {
            for endpoint in endpoints.prefix(1) { Self.show(endpoint.url + ConsolePage.path, isJSON: client.json) }
            return
        }
        let node = PersonalCommand.node
        let timeout = client.timeout
        let bridge = ConsoleBridge(options: options) {
            // The node exits when idle, so it may have to be restarted while the page is open.
            if first == node.directory.endpoint { try await node.ensureRunning(until: .now + .seconds(timeout)) }
            for endpoint in endpoints.dropLast() where await PersonalNode.isServed(at: endpoint) { return endpoint }
            return endpoints.last ?? first
        }
        let port = Int(port)
        let isJSON = client.json
        let (failure, signal) = await SignalTrap.run { () -> String? in
            do {
                try await bridge.run(port: port) { address in
                    Self.show(address, isJSON: isJSON)
                    Console.error("Open this address in a browser, and do not share it. Ctrl-C stops the console.")
                }
                return nil
            } catch {
                return "\(error)"
            }
        }
        if signal == nil, let failure { throw ToolError(failure) }
    }

    private static func show(_ address: String, isJSON: Bool) {
        let info: JSONValue = ["url": .string(address)]
        Console.write((isJSON ? info.text : address) + "\n")
    }
}
