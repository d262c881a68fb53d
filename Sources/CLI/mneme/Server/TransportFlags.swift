import ArgumentParser
import Server

/// The TLS and browser flags of `mneme serve`.
struct TransportFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Use TLS for nodes and clients, with ca.crt, tls.crt and tls.key from this directory.", valueName: "dir"))
    var certs: String?
    @Option(help: "Callers that may connect without TLS. Nodes need it on a network without --certs.")
    var allowPlain: ListenerSecurity.PlainCallers?
    @Flag(help: "With --certs: require a client certificate issued by the cluster's CA.")
    var requireClientCert = false
    @Option(help: "Use TLS for clients, with this certificate chain (PEM).")
    var tlsCert: String?
    @Option(help: "Private key (PEM, without a passphrase) for --tls-cert.")
    var tlsKey: String?
    @Option(help: "File with the SHA-256 fingerprints of allowed client certificates, one per line.")
    var mtlsAllowlist: String?
    @Option(help: ArgumentHelp("Name that browsers may send as Host or Origin; repeatable.", valueName: "name"))
    var allowHost: [String] = []
    @Option(
        help: ArgumentHelp(
            "HOST:PORT=HOST:PORT: connect to the second address instead of the first.", visibility: .hidden))
    var dialVia: [String] = []

    func fill(_ flags: inout ServeFlags) {
        flags.certificates = certs
        flags.plainCallers = allowPlain
        flags.requiresClientCertificate = requireClientCert
        flags.tlsCertificate = tlsCert
        flags.tlsKey = tlsKey
        flags.mtlsAllowlist = mtlsAllowlist
        flags.allowedHosts = allowHost
        flags.detours = dialVia
    }
}

extension ListenerSecurity.PlainCallers: ExpressibleByArgument {}
