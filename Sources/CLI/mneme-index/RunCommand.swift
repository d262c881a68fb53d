import ArgumentParser
import Foundation
import HTTPServer
import SharedIndex

/// `mneme-index run`.
struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Copy a cluster into PostgreSQL and follow it.",
        discussion: "Creates the tables in the schema mneme, and retries while either side is down. "
            + "Several instances may run at once.")

    @OptionGroup var options: IndexArguments

    @Option(help: "The cluster's name in the tables. By default it is derived from its own. (env MNEME_INDEX_NAME)")
    var name: String?

    @Option(help: ArgumentHelp("Serve /metrics and /health here. (env MNEME_INDEX_METRICS)", valueName: "host:port"))
    var metrics: String?

    func run() async throws {
        // Stopping at any moment is safe, because each page is one transaction.
        for number in [SIGINT, SIGTERM] { signal(number) { _ in _exit(0) } }
        let name = name ?? variable("MNEME_INDEX_NAME")
        if let name, name.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]{0,62}/) == nil {
            throw IndexError.permanent("--name must be 1 to 63 letters, digits, dots, underscores or hyphens")
        }
        let monitor = IndexMonitor(name: name)
        let feeder = SourceFeeder(
            feed: try options.feed(), address: try options.address(), name: name, monitor: monitor)
        if let address = metrics ?? variable("MNEME_INDEX_METRICS") { try await serve(monitor, at: address) }
        try await feeder.run()
    }

    /// Returns once the port is open.
    private func serve(_ monitor: IndexMonitor, at address: String) async throws {
        guard let match = address.wholeMatch(of: /\[?(.+?)\]?:([0-9]+)/), let port = UInt16(match.2) else {
            throw IndexError.permanent("--metrics must be HOST:PORT, such as 127.0.0.1:9277")
        }
        let host = String(match.1)
        let bound: Int = await withCheckedContinuation { continuation in
            let server = HTTPServer(host: host, port: Int(port), onBound: { continuation.resume(returning: $0) }) {
                switch $0.path {
                case "/metrics": .text(200, monitor.metrics)
                case "/health": .text(200, "ok\n")
                default: .text(404, "mneme-index serves only /metrics and /health\n")
                }
            }
            Task {
                do { try await server.run() } catch { MnemeIndex.end(1, saying: "Error: --metrics: \(error)") }
            }
        }
        monitor.log("serving metrics on port \(bound)")
    }
}
