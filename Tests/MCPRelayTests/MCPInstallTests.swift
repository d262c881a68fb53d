import ClusterTools
import Foundation
import JSON
import Posix
import Randomness
import Testing

@testable import MCPRelay

/// Installing adds one entry to a hand-edited configuration file, and uninstalling restores the original bytes.
struct MCPInstallTests {
    private let entry = ServerEntry(
        executable: #"/opt/my "tools"/mneme"#, ["XDG_DATA_HOME": "/data", "TOKEN": "/secret"])

    private func edited(_ client: AgentClient, _ text: String, _ entry: ServerEntry?) throws -> String {
        String(decoding: try ClientFile(client, path: "/file").edited(Array(text.utf8), .entry(entry)), as: UTF8.self)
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

    @Test(arguments: [
        #"mcp_servers."mneme.work""#, "mcp_servers.'mneme.env'", #"mcp_servers."mneme#2""#, "mcp_servers.'mneme=2'",
        #"mcp_servers."mne me""#, #"mcp_servers."'mneme'""#, #""mcp_servers.mneme""#, "mcp_servers.'[mneme]'", "''",
    ])
    func `a table with a similar quoted name is left alone`(name: String) throws {
        let other = "[\(name)]\ncommand = 'other'\n"
        #expect(try edited(.codex, other, entry).hasPrefix(other))
        #expect(try edited(.codex, "[ mcp_servers . 'mneme' ]\na = 1\n" + other, nil) == other)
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
        var random = SplitMix64(seed: 7, stream: "")
        for _ in 0..<1_500 {
            var text = Array(#"{"a":[1,"\""],"mcpServers":{"b":{},"mneme":{"c":1}}}"#)
            text.replaceSubrange(
                random.pick(text.indices.map { $0..<$0 + 1 }),
                with: random.pick(["", ",", "}", "\"", "//\n", "/*", "\\", ",,", "[", "'"]))
            let (client, wanted) = (random.pick(AgentClient.allCases), random.pick([entry, nil]))
            let once: String
            do {
                _ = try ClientFile(client, path: "/file").entry(in: Array(String(text).utf8))
                once = try edited(client, String(text), wanted)
            } catch { continue }
            #expect(try edited(client, once, wanted) == once)
        }
    }

    @Test(arguments: [AgentClient.claude, .codex, .cursor, .gemini])
    func `hooks are added once after the user's own, and removing them restores every byte`(client: AgentClient) throws
    {
        let (file, event) = (ClientFile(client, path: "/file"), client.hookEvents[0].name)
        let hooks = HookSet([.list, .recall, .capture], executable: "/my tools/mneme", entryPath: "/e")
        let moved = HookSet([.list], executable: "/bin/mneme", entryPath: "/e")
        let lists = [#"[{"hooks": [{"command": "mine"}]}]"#, "[ // why\r\n {\"command\": \"mine\"}, ]"]
        for text in lists.map({ #"{"version": 1, "hooks": {"\#(event)": \#($0)}}"# }) + [#"{"version": 1}"#] {
            let installed = try file.edited(Array(text.utf8), .hooks(hooks))
            let shown = String(decoding: installed, as: UTF8.self)
            #expect(shown.ranges(of: "'/my tools/mneme' mcp hook").count == client.hookEvents.count)
            #expect(try file.edited(installed, .hooks(hooks)) == installed)
            #expect(try file.edited(installed, .hooks(nil)) == Array(text.utf8))
            let fewer = String(decoding: try file.edited(installed, .hooks(moved)), as: UTF8.self)
            #expect(fewer.ranges(of: "mcp hook").count == client.hookEvents.count { $0.action == .list })
            #expect(!fewer.contains("my tools"))
            #expect(fewer.split(separator: "mcp hook").last?.contains("mine") == false)
        }
    }

    @Test func `a damaged file of hooks is either rejected or edited into one that parses again`() throws {
        var random = SplitMix64(seed: 8, stream: "")
        let file = ClientFile(.claude, path: "/file")
        let hooks = HookSet([.list, .recall], executable: "mneme", entryPath: "/e")
        for _ in 0..<500 {
            var text = Array(
                #"{"hooks":{"Stop":[{"hooks":[{"command":"m mcp hook --client c"},{}]}],"SessionStart":[]}}"#)
            text.replaceSubrange(
                random.pick(text.indices.map { $0..<$0 + 1 }), with: random.pick(["", ",", "}", "]", "\"", "[", "1"]))
            let once: [UInt8]
            do { once = try file.edited(Array(String(text).utf8), .hooks(hooks)) } catch { continue }
            #expect(try file.edited(once, .hooks(hooks)) == once)
        }
    }

    @Test func `a symlinked file stays a symlink and keeps its mode`() throws {
        let (directory, files) = (try TemporaryDirectory(prefix: "mneme-install"), FileManager.default)
        let (real, link) = (directory.path + "/real", directory.path + "/link")
        #expect(files.createFile(atPath: real, contents: Data(), attributes: [.posixPermissions: 0o640]))
        try files.createSymbolicLink(atPath: link, withDestinationPath: real)
        try ClientFile(.cursor, path: link).write(.entry(entry))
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
        var random = SplitMix64(seed: 3, stream: "")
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
