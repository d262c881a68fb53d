import Foundation
import StoreAccess
import Testing

@testable import LegacyCLI

/// Tests the parser of `ai-memory`. The scripts in `Tests/Integration/CommandLine` test the executable.
@Suite(.serialized) struct CommandLineTests {
    private static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../.."

    @Test func `each of the 33 commands of ai-memory is used by a shell test`() throws {
        let scripts = try ["databases", "memories", "program"].map {
            try String(contentsOfFile: Self.root + "/Tests/Integration/CommandLine/\($0).sh", encoding: .utf8)
        }.joined()
        #expect(Program.legacy.actions.count == 33)
        for name in Program.legacy.actions.map(\.name) {
            #expect(scripts.contains(try Regex("(?m)(ai-memory|holds) .*\\b\(name)\\b")), "\(name)")
        }
    }

    @Test(arguments: 0..<20 as Range<UInt64>)
    func `option values arrive unchanged, and random words either parse or give a usage error`(seed: UInt64) throws {
        var state = seed
        func pick(_ words: [String]) -> String {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return words[Int(state >> 33) % words.count]
        }
        let fragments = ["-", "--", "=", " ", "\u{301}", "é", "\n", "help", "-h", "--json", "-T", "1", ""]
        let words =
            fragments
            + Program.legacy.routes.flatMap { [$0.command.name] + $0.command.parameters.map { "--" + $0.name } }
        for _ in 0..<50 {
            let text = pick(fragments) + pick(fragments) + pick(fragments)
            for form in [["-T", text], ["--title", text], ["--title=" + text], ["-T=" + text]] {
                let arguments = try Arguments(["--json", "store"] + form + ["-c", "c"], program: Program.legacy)
                #expect(arguments["title"].map { Array($0.utf8) } == Array(text.utf8))
            }
            do throws(CommandFailure) {
                _ = try Arguments((0..<4).map { _ in pick(words) }, program: Program.legacy)
            } catch {
                #expect(error.code == 2 && error.description.contains("Usage: ai-memory"))
            }
        }
    }
}
