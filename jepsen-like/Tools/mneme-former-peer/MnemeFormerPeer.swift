// The command `mneme-former-peer`: one node of the model as a process.
//
// Its flags are those of `serve` in v0.6.3, as far as the model supports them.

import ArgumentParser
import LegacyPeer

#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

@main
struct MnemeFormerPeer: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme-former-peer",
        abstract: "Run a model of an ai-memory v0.6.3 node, with its faults, beside real Mneme nodes.")

    @Option(help: "The address to listen on.")
    var host = "127.0.0.1"
    @Option(help: "The port to listen on; 0 takes a free one, which the first line of output names.")
    var port = 9077
    @Option(help: "How many nodes have to have a write, this one included; 0 turns federation off.")
    var quorumWrites = 0
    @Option(help: "Base URLs of the other nodes, separated by commas.")
    var quorumPeers = ""
    @Option(help: "How long a write waits for peers, and a peer may take for an answer.")
    var quorumTimeoutMs = 2000
    @Option(help: "Between two passes of the catch-up; fractions are allowed, 0 turns it off.")
    var catchupIntervalSecs = 30.0

    // What follows is the model's own.
    @Option(help: "Before the first pass of the catch-up.")
    var catchupDelaySecs = 5.0
    @Option(help: "Keep all rows in this file, so that a killed node comes back with them.")
    var db: String?
    @Option(help: "Shift this node's wall clock.")
    var clockOffsetSecs = 0.0
    @Option(help: "Ask every caller for this key.")
    var apiKey: String?
    @Option(help: "The host name in this node's sender id; without it the machine's.")
    var hostName: String?

    func run() async throws {
        var options = FormerPeerOptions(port: port)
        options.host = host
        options.quorumWrites = quorumWrites
        options.quorumPeers = quorumPeers.split(separator: ",").map { String($0) }
        options.quorumTimeout = .milliseconds(quorumTimeoutMs)
        options.catchupInterval = .seconds(catchupIntervalSecs)
        options.catchupDelay = .seconds(catchupDelaySecs)
        options.file = db
        options.clockOffset = .seconds(clockOffsetSecs)
        options.apiKey = apiKey
        options.hostName = hostName
        let peer = FormerPeer(options)
        try await peer.start()
        print("mneme-former-peer listens on \(peer.url)")
        // Whoever started it waits for this line, perhaps at the other end of a pipe.
        fflush(nil)
        await peer.waitUntilStopped()
    }
}
