import ArgumentParser
import Client
import ClusterTools
import JSON
import PersonalNode
import Posix

/// `mneme cluster verify`: checks that all nodes hold the same data. It also fails if they cannot be compared.
struct ClusterVerifyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check that all nodes hold the same data.",
        discussion: """
            mneme cluster verify --endpoints 127.0.0.1:9077,127.0.0.1:9078,127.0.0.1:9079
            mneme cluster verify --content --endpoints 127.0.0.1:9077,127.0.0.1:9078,127.0.0.1:9079

            List every member in --endpoints. Each node keeps a digest of everything it has applied, and the digests \
            are compared at the same log index, even while clients write. If they differ, or with --content, all rows \
            are compared and the first differing key is printed; writes must be paused for that. The exit code is 1 if \
            the nodes differ or cannot be compared.
            """)

    @Flag(help: "Compare the rows of every table, even if the digests match.")
    var content = false
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let report: DigestComparison.Report
        do {
            report = try await DigestComparison(try client.store.nodes(), options: client.store.options()).run(
                content: content)
        } catch let error as ToolError {
            Console.error(block: "Error: \(error)")
            throw ExitCode(ExitStatus.failure)
        }
        if client.json {
            let body: JSONValue = [
                "differences": .array(report.differences.map { .string($0) }), "equal": .bool(report.isEqual),
                "index": report.index.map { .integer(Int64(clamping: $0)) } ?? .null,
                "nodes": .array(
                    report.digests.map { ["digest": .string($0.digest), "endpoint": .string($0.endpoint)] }),
                "tables_compared": .integer(Int64(report.tablesCompared)),
            ]
            Console.write(body.text + "\n")
        } else {
            for node in report.digests {
                print("\(node.endpoint)  index \(report.index ?? 0)  \(node.digest)")
            }
            for difference in report.differences { print(difference) }
            let tables = report.tablesCompared > 0 ? "; \(report.tablesCompared) tables were compared row by row" : ""
            Console.write(report.isEqual ? "all nodes hold the same data\(tables)\n" : "DIFFERENT\n")
        }
        if !report.isEqual { throw ExitCode(ExitStatus.failure) }
    }
}
