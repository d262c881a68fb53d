import ArgumentParser
import Foundation
import HTTPServer
import MnemeCrypto
import MnemeHTTPClient
import SharedIndex

/// `mneme-index run`.
struct RunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Copy a cluster into PostgreSQL and follow it.",
        discussion: "Creates the tables in the schema mneme, and retries while either side is down. "
            + "In a fleet it follows every shard. Several instances may run at once.")

    @OptionGroup var options: IndexArguments

    @Option(help: "The cluster's name in the tables. By default it is derived from its own. (env MNEME_INDEX_NAME)")
    var name: String?

    @Option(help: ArgumentHelp("Serve /metrics and /health here. (env MNEME_INDEX_METRICS)", valueName: "host:port"))
    var metrics: String?

    @Option(
        help: ArgumentHelp(
            "Tell the nodes of a fleet here which shards a recall needs. Their key is in MNEME_INDEX_KEY. "
                + "(env MNEME_INDEX_LISTEN)", valueName: "host:port"))
    var listen: String?

    func run() async throws {
        // Stopping at any moment is safe, because each page is one transaction.
        for number in [SIGINT, SIGTERM] { signal(number) { _ in _exit(0) } }
        let name = name ?? variable("MNEME_INDEX_NAME")
        if let name, name.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]{0,62}/) == nil {
            throw IndexError.permanent("--name must be 1 to 63 letters, digits, dots, underscores or hyphens")
        }
        let monitors = IndexMonitors(name: name)
        let feed = try options.feed()
        let database = try options.address()
        if let address = metrics ?? variable("MNEME_INDEX_METRICS") {
            let port = try await serve(at: address, of: "--metrics") {
                switch $0.path {
                case "/metrics": .text(200, monitors.metrics)
                case "/health": .text(200, "ok\n")
                default: .text(404, "mneme-index serves only /metrics and /health\n")
                }
            }
            monitors.all[0].log("serving metrics on port \(port)")
        }
        if let address = listen ?? variable("MNEME_INDEX_LISTEN") {
            let locator = ShardLocator(database, region: feed.region)
            let key = try Self.keyDigest()
            let port = try await serve(at: address, of: "--listen") {
                await Self.respond(to: $0, keyDigest: key, locator, monitors.all[0])
            }
            monitors.all[0].log("answering nodes on port \(port)")
        }
        try await Feeders(feed: feed, address: database, name: name, monitors: monitors).run()
    }

    /// Returns the digest of the `Authorization` that nodes send.
    private static func keyDigest() throws(IndexError) -> [UInt8] {
        let key: ModelAPIKey?
        do { key = try ModelAPIKey(variable: "MNEME_INDEX_KEY", in: ProcessInfo.processInfo.environment) } catch {
            throw .permanent(error.description)
        }
        guard let key else {
            throw .permanent("--listen needs a key; set MNEME_INDEX_KEY to the same random text here and on the nodes")
        }
        return SHA256Digest.of(Array(key.authorization.utf8))
    }

    private static func respond(
        to request: APIRequest, keyDigest: [UInt8], _ locator: ShardLocator, _ monitor: IndexMonitor
    ) async -> APIResponse {
        guard request.method == "POST", request.path == "/v1/locate" else {
            return .text(404, "this port of mneme-index serves only POST /v1/locate\n")
        }
        guard SHA256Digest.areEqual(SHA256Digest.of(Array((request.headers["authorization"] ?? "").utf8)), keyDigest)
        else { return .text(401, "send the key in MNEME_INDEX_KEY as `Authorization: Bearer KEY`\n") }
        guard let question = ShardLocator.Question(request.body) else {
            return .text(
                400, "send JSON with the lists clusters and terms, and optionally namespaces, model and vector\n")
        }
        do {
            let answer = try await locator.answer(question)
            monitor.recovered(topic: .locating)
            return .json(200, answer.encoded())
        } catch {
            monitor.failed(error, topic: .locating)
            return .text(503, "the index cannot be searched now; see the log of mneme-index\n")
        }
    }

    /// Returns the port once it is open.
    private func serve(at address: String, of flag: String, _ handler: @escaping HTTPServer.Handler) async throws -> Int
    {
        guard let match = address.wholeMatch(of: /\[?(.+?)\]?:([0-9]+)/), let port = UInt16(match.2) else {
            throw IndexError.permanent("\(flag) must be HOST:PORT, such as 127.0.0.1:9277")
        }
        let host = String(match.1)
        return await withCheckedContinuation { continuation in
            let server = HTTPServer(
                host: host, port: Int(port), onBound: { continuation.resume(returning: $0) }, handler: handler)
            Task {
                do { try await server.run() } catch { MnemeIndex.end(1, saying: "Error: \(flag): \(error)") }
            }
        }
    }
}
