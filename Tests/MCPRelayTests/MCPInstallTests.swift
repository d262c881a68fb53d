import ClusterTools
import Foundation
import Harness
import JSON
import Posix
import Testing

@testable import MCPRelay

/// Installing adds one entry to a hand-edited configuration file, and uninstalling restores the original bytes.
struct MCPInstallTests {
    private let entry = ServerEntry(
        executable: #"/opt/my "tools"/mneme"#, ["XDG_DATA_HOME": "/data", "TOKEN": "/secret"])

    private func edited(_ client: AgentClient, _ text: String, _ entry: ServerEntry?) throws -> String {
        String(decoding: try ClientFile(client, path: "/file").edited(Array(text.utf8), entry), as: UTF8.self)
    }

    @Test func `installing is idempotent, and uninstalling restores every byte`() throws {
        let files: [(AgentClient, String)] = [
            (.claude, #"{"projects":{"/a":{"mcpServers":{"mneme":1}}},"cut":"\ud83d","mcpServers":{}}"#),
            (.cursor, "\u{feff}{\r\n\t\"mcpServers\": {\r\n\t\t\"x\": {\"url\": \"http://a/*\"}\r\n\t}\r\n}"),
            (.vscode, "// mine\n{ \"servers\": { /* \"mneme\": { */ \"x\": [1,], // why\n }, }\n"),
            (.codex, "text = '''\n[mcp_servers.mneme]\n'''\n[mcp_servers.mneme2] # it's\nargs = [\n  [\"]\"],\n]\n"),
            (.codex, ""),
        ]
        for (client, text) in files {
            let installed = try edited(client, text, entry)
            #expect(
                installed.contains(#""/opt/my \"tools\"/mneme""#) && installed.contains("/data")
                    && !installed.contains("secret"))
            #expect(try edited(client, installed, entry) == installed)
            #expect(try edited(client, installed, nil) == text)
        }
    }

    @Test func `reinstalling keeps the user's additions to the entry`() throws {
        let table = "[mcp_servers.mneme]\ncommand = 'old'\noff = ['forget']\n"
        let files: [(AgentClient, String)] = [
            (.cursor, #"{"mcpServers":{"mneme":{"command":"old","off":["forget"],"env":{"E":"a,b"}}}}"#),
            (.codex, table + "env = { E = 'a,b', XDG_DATA_HOME = 'old' } # }\n"), (.codex, table + "env.E = 'a,b'"),
            (.codex, "[mcp_servers.mneme.tools.forget]\nask = 1\n[mcp_servers.mneme.env]\nE = 'a,b'\n"),
        ]
        for (client, text) in files {
            let installed = try edited(client, text, entry)
            #expect(
                ["forget", "a,b", "/data", "/opt"].allSatisfy { installed.contains($0) } && !installed.contains("old"))
            #expect(try edited(client, installed, entry) == installed)
        }
    }

    @Test func `uninstalling removes all of an entry that the client wrote, wherever it is`() throws {
        #expect(
            try edited(.claude, #"{"mcpServers":{"a":1, "mneme":{"args":["}"]}}}"#, nil) == #"{"mcpServers":{"a":1}}"#)
        let tables = "[mcp_servers.\"mneme\"]\na = 1\n[mcp_servers.mneme.env]\nb = 2\n# next\n[other]\n"
        #expect(try edited(.codex, tables, nil) == "# next\n[other]\n")
    }

    @Test func `a file that cannot be parsed is rejected with the line number`() {
        let files: [(AgentClient, String)] = [
            (.cursor, "{\n\"a\" 1}"), (.codex, "\na = \"b\n"), (.codex, "[mcp_servers]\nmneme = {}"),
        ]
        for (client, text) in files {
            let error = #expect(throws: ToolError.self) { try edited(client, text, entry) }
            #expect(error?.description.contains("line 2") == true)
        }
    }

    @Test func `a damaged file is either rejected or edited into one that parses again`() throws {
        var random = SeededRNG(seed: 7)
        for _ in 0..<1_500 {
            var text = Array(#"{"a":[1,"\""],"mcpServers":{"b":{},"mneme":{"c":1}}}"#)
            text.replaceSubrange(
                random.pick(text.indices.map { $0..<$0 + 1 }),
                with: random.pick(["", ",", "}", "\"", "//\n", "/*", "\\", ",,", "[", "'"]))
            let (client, wanted) = (random.pick(AgentClient.allCases), random.pick([entry, nil]))
            let once: String
            do { once = try edited(client, String(text), wanted) } catch is ToolError { continue }
            #expect(try edited(client, once, wanted) == once)
        }
    }

    @Test func `a symlinked file stays a symlink and keeps its mode`() throws {
        let (directory, files) = (try TemporaryDirectory(prefix: "mneme-install"), FileManager.default)
        let (real, link) = (directory.path + "/real", directory.path + "/link")
        #expect(files.createFile(atPath: real, contents: Data(), attributes: [.posixPermissions: 0o640]))
        try files.createSymbolicLink(atPath: link, withDestinationPath: real)
        try ClientFile(.cursor, path: link).write(setting: entry)
        #expect(
            try JSONValue.parse(String(contentsOfFile: real, encoding: .utf8))["mcpServers"]?["mneme"]?["args"] == [
                "mcp"
            ])
        #expect(try files.attributesOfItem(atPath: real)[.posixPermissions] as? Int == 0o640)
        try directory.remove()
    }
}

struct LineSplitterTests {
    @Test func `lines are the same however their bytes arrive`() {
        var random = SeededRNG(seed: 3)
        for _ in 0..<200 {
            var (splitter, lines, rest) = (
                LineSplitter(bytesMax: 4), [LineSplitter.Line](), Array("a\n \r\n\nbbbbb\ncccc\n".utf8)[...]
            )
            while !rest.isEmpty {
                let count = random.pick([1, 2, 3, 9])
                lines += splitter.take(rest.prefix(count))
                rest = rest.dropFirst(count)
            }
            #expect(lines == [.complete([0x61]), .tooLong, .complete(Array("cccc".utf8))])
        }
    }
}
