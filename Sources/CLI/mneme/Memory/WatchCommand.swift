import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// `mneme watch`: prints changes as they are committed.
struct WatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch", abstract: "Print changes as they happen.",
        discussion: """
            mneme watch --namespace 'team/**'
            mneme watch --json --after POSITION

            Runs until it is interrupted. If its node fails, it resumes on another without missing a change. With \
            --json, each line has the position from which --after continues.
            """)

    @Option(name: .shortAndLong, help: "Only this namespace, or NAME/** for it and those below it.")
    var namespace: String?
    @Option(help: ArgumentHelp("Start after this position. (default: now)", valueName: "position"))
    var after: String?
    @Option(help: "Only memories visible to an agent in this namespace.")
    var asAgent: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let cluster = try await client.memoryClient()
        let watch = try await cluster.watch(namespace: namespace, after: after, asAgent: asAgent)
        Console.error("watching after \(await watch.position)")
        do throws(ClientError) {
            while Console.outputFailure == nil, let change = try await watch.next() {
                let document = JSONValue.object(change.document).adding("position", .string(change.position))
                let title = client.json ? nil : await cluster.shownTitle(of: change.id, stored: change.title)
                print(client.json ? document.text : Self.line(change, title: title))
            }
        } catch {
            guard case .allEndpointsFailed = error else { throw error }
            throw ToolError("\(error)\nTo continue without missing a change, add --after \(await watch.position)")
        }
    }

    private static func line(_ change: MemoryChange, title: String?) -> String {
        func text(_ key: String) -> String? { change.document[key]?.stringValue }
        let link = text("target_id").map { "\(text("relation") ?? "") \(MemoryText.shortID($0))" }
        let isStandard = change.kind.hasPrefix("standard")
        let parts: [String?] = [
            text("at").map { "\($0.prefix(19))Z" }, change.kind.rightPadded(to: 8),
            isStandard || change.id.isEmpty ? nil : MemoryText.shortID(change.id), change.namespace,
            link ?? title ?? text("key"), text("decision"),
            text("previous_namespace").map { "(moved from \($0))" }, change.agentID.map { "by \($0)" },
        ]
        return parts.compactMap { $0 }.joined(separator: "  ")
    }
}
