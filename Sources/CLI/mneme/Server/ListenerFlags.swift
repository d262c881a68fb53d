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
        if let probePort, !(1...65_535).contains(probePort) {
            throw ValidationError("--probe-port must be 1 to 65535 (got \(probePort))")
        }
        guard (0...300).contains(shutdownDelay) else {
            throw ValidationError("--shutdown-delay must be 0 to 300 seconds (got \(shutdownDelay))")
        }
        if let maxConnections, !(16...1_000_000).contains(maxConnections) {
            throw ValidationError("--max-connections must be 16 to 1000000 (got \(maxConnections))")
        }
    }

    func fill(_ configuration: inout ServeConfiguration) {
        configuration.probePort = probePort
        configuration.shutdownDelay = .seconds(shutdownDelay)
        configuration.connectionsMax = maxConnections
    }
}
