import ArgumentParser
import Client
import Federation
import Foundation
import LegacySync

/// The flags of `mneme serve` for federation with v0.6.3 peers. They have the same names as in v0.6.3.
struct FederationFlags: ParsableArguments {
    @Option(help: "Number of stores, including this one, that must acknowledge a write; 0 disables federation.")
    var quorumWrites = 0
    @Option(help: ArgumentHelp("Comma-separated base URLs of the peers.", valueName: "http://a:9077,http://b:9077"))
    var quorumPeers = ""
    @Option(help: "Milliseconds that a write waits for the peers.")
    var quorumTimeoutMs: Int64 = 2_000
    @Option(help: ArgumentHelp("Client certificate (PEM) presented to HTTPS peers.", valueName: "file"))
    var quorumClientCert: String?
    @Option(help: ArgumentHelp("Private key (PEM) for --quorum-client-cert.", valueName: "file"))
    var quorumClientKey: String?
    @Option(help: ArgumentHelp("CA certificate (PEM) used to verify HTTPS peers.", valueName: "file"))
    var quorumCaCert: String?
    @Option(help: ArgumentHelp("File with the key to send to peers as X-API-Key.", valueName: "file"))
    var quorumApiKeyFile: String?
    @Option(help: "Seconds between pulls from the peers; 0 disables them.")
    var catchupIntervalSecs: Int64 = 30

    func validate() throws {
        guard quorumWrites >= 0 else {
            throw ValidationError("--quorum-writes must be at least 0 (got \(quorumWrites))")
        }
        try require("--quorum-timeout-ms", quorumTimeoutMs, in: 1...3_600_000)
        try require("--catchup-interval-secs", catchupIntervalSecs, in: 0...86_400)
        _ = try peers()
    }

    private func peers() throws -> [PeerURL] {
        do { return try PeerURL.list(parsing: quorumPeers) } catch { throw ValidationError("\(error)") }
    }

    /// Returns nil if the node has no federation peers.
    func options() throws -> FederationOptions? {
        let peers = try peers()
        guard quorumWrites > 0, !peers.isEmpty else { return nil }
        var options = FederationOptions(
            quorumWrites: quorumWrites, peers: peers, hostName: ProcessInfo.processInfo.hostName)
        options.quorumTimeoutMilliseconds = quorumTimeoutMs
        options.catchUpSeconds = catchupIntervalSecs
        options.apiKey = try apiKey()
        return options
    }

    private func apiKey() throws -> String? {
        guard let quorumApiKeyFile else { return nil }
        let key: String
        do { key = try APIKeyFile.read(quorumApiKeyFile) } catch {
            throw ServeFailure(message: "read --quorum-api-key-file \(quorumApiKeyFile): \(error)")
        }
        guard !key.isEmpty, key.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
            throw ServeFailure(message: "--quorum-api-key-file \(quorumApiKeyFile) must hold one key in visible ASCII")
        }
        return key
    }

    var certificates: PeerCertificates {
        PeerCertificates(certificateFile: quorumClientCert, keyFile: quorumClientKey, caFile: quorumCaCert)
    }
}
