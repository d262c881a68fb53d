import ArgumentParser
import Server

/// The flags of `mneme serve` for running behind a load balancer and for many clients.
struct ListenerFlags: ParsableArguments {
    @Option(help: "Also serve /livez and /readyz, and nothing else, on this port, always without TLS.")
    var probePort: Int?
    @Option(help: "Seconds to keep serving after SIGTERM or SIGINT while /readyz fails, 0 to 300.")
    var shutdownDelay = 0
    @Option(help: "Limit on client connections; beyond it, the longest idle one is closed. (default: 10000)")
    var maxConnections: Int?

    func validate() throws {
        try require("--probe-port", probePort, in: 1...65_535)
        try require("--shutdown-delay", shutdownDelay, in: 0...300, "seconds")
        try require("--max-connections", maxConnections, in: 16...1_000_000)
    }

    func fill(_ configuration: inout ServeConfiguration) {
        configuration.probePort = probePort
        configuration.shutdownDelay = .seconds(shutdownDelay)
        configuration.connectionsMax = maxConnections
    }
}
