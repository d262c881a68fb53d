// The `mneme-former-peer` command, which runs one model v0.6.3 node as a process.
//
// Its flags are those of v0.6.3's `serve` command, as far as the model supports them.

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
        abstract: "Run a model of an ai-memory v0.6.3 node, including its bugs, to test federation with Mneme.")

    @Option(help: "The address to listen on.")
    var host = "127.0.0.1"
    @Option(help: "The port to listen on; 0 selects a free port, which is printed in the first line of output.")
    var port = 9077
    @Option(help: "The number of nodes, including this one, that must have a write; 0 disables federation.")
    var quorumWrites = 0
    @Option(help: "Base URLs of the other nodes, separated by commas.")
    var quorumPeers = ""
    @Option(help: "How long a write waits for its quorum, and the timeout of each request to a peer.")
    var quorumTimeoutMs = 2000
    @Option(help: "The time between catch-up passes; fractions are allowed, and 0 disables catch-up.")
    var catchupIntervalSecs = 30.0

    // The remaining options are specific to the model.
    @Option(help: "The delay before the first catch-up pass.")
    var catchupDelaySecs = 5.0
    @Option(help: "Persist all rows in this file, so that they survive a restart.")
    var db: String?
    @Option(help: "Shift this node's wall clock by this many seconds.")
    var clockOffsetSecs = 0.0
    @Option(help: "Require this API key from every caller.")
    var apiKey: String?
    @Option(help: "The host name in this node's sender id; defaults to the machine's host name.")
    var hostName: String?

    func run() async throws {
        var options = LegacyNodeOptions(port: port)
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
        let peer = LegacyNode(options)
        try await peer.start()
        print("mneme-former-peer listens on \(peer.url)")
        // The parent process waits for this line, possibly through a pipe, where output is buffered.
        fflush(nil)
        await peer.waitUntilStopped()
    }
}
