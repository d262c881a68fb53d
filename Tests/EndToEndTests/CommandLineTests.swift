import Foundation
import TestCertificates
import Testing

@testable import LegacyCLI

/// The command line of v0.6.3: shell scripts against the executable, and the parser by itself.
@Suite(.serialized) struct CommandLineTests {
    private static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../.."

    @Test func `scripts written for the former program run unchanged`() async throws {
        let done = try await Tool.run(
            "bash", [Self.root + "/Tests/Integration/CommandLine/run", RealCluster.executable], seconds: 900,
            in: Self.root)
        #expect(done.status == 0 && done.output.hasPrefix("ok "), "\(done.output)\(done.errors)")
    }

    @Test func `the manual names a test that exists for each of the 33 commands`() throws {
        let manual = try String(contentsOfFile: Self.root + "/docs/command-line.md", encoding: .utf8)
        let scripts = try ["databases", "memories", "program"].map {
            try String(contentsOfFile: Self.root + "/Tests/Integration/CommandLine/\($0).sh", encoding: .utf8)
        }.joined()
        #expect(Program.former.actions.count == 33)
        for command in Program.former.actions {
            let row = try #require(manual.split(separator: "\n").first { $0.hasPrefix("| `\(command.name)` |") })
            let test = try #require(row.split(separator: "`").dropLast().last)
            #expect(scripts.contains("test_\(test)() {"), "\(command.name)")
        }
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `any text arrives as it was typed, and any words are read or refused as wrong usage`(seed: UInt64) throws {
        var state = seed
        func pick(_ words: [String]) -> String {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return words[Int(state >> 33) % words.count]
        }
        let pieces = ["-", "--", "=", " ", "\u{301}", "é", "\n", "help", "-h", "--json", "-T", "1", ""]
        let words =
            pieces + Program.former.routes.flatMap { [$0.command.name] + $0.command.parameters.map { "--" + $0.name } }
        for _ in 0..<50 {
            let text = pick(pieces) + pick(pieces) + pick(pieces)
            for form in [["-T", text], ["--title", text], ["--title=" + text], ["-T=" + text]] {
                let arguments = try Arguments(["--json", "store"] + form + ["-c", "c"], program: Program.former)
                #expect(arguments["title"].map { Array($0.utf8) } == Array(text.utf8))
            }
            do throws(CommandFailure) {
                _ = try Arguments((0..<4).map { _ in pick(words) }, program: Program.former)
            } catch {
                #expect(error.code == 2 && error.description.contains("Usage: ai-memory"))
            }
        }
    }
}
