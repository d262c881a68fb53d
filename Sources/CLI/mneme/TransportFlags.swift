import ArgumentParser
import Server

/// The flags of `mneme serve` that say who may connect, and how.
struct TransportFlags: ParsableArguments {
    @Option(help: ArgumentHelp("Speak TLS to nodes and clients with ca.crt, tls.crt and tls.key.", valueName: "dir"))
    var certs: String?
    @Option(help: "While a cluster takes on TLS: who may still come without.")
    var allowPlain: ListenerSecurity.PlainCallers?
    @Flag(help: "With --certs: let in only clients with a certificate of that authority.")
    var requireClientCert = false
    @Option(help: "Speak TLS to clients: PEM file with this node's certificate and what leads to its authority.")
    var tlsCert: String?
    @Option(help: "PEM file with the certificate's private key, without a passphrase.")
    var tlsKey: String?
    @Option(help: "Let in only clients whose certificate's SHA-256 is in this file, one a line.")
    var mtlsAllowlist: String?
    @Option(help: ArgumentHelp("A name that browsers may use as Host or Origin; once per name.", valueName: "name"))
    var allowHost: [String] = []
    @Option(help: ArgumentHelp("HOST:PORT=HOST:PORT: dial the second for the first.", visibility: .hidden))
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
