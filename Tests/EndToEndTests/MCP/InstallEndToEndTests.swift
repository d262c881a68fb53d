import Foundation
import Testing

/// Runs `mneme mcp install`, its hooks and `mneme connection` as a user would, in an empty home directory.
@Suite struct InstallEndToEndTests {
    /// Runs a script whose commands use the personal node.
    func shell(_ lines: String, in fixture: ProcessFixture) async throws {
        let head = """
            trap 'mneme personal stop' EXIT
            mneme connection use personal

            """
        try await ShellScript.run(head + lines, in: fixture.path)
    }

    @Test(arguments: ["cursor", "codex"])
    func `installing again keeps what is not given, and a key stays with its store`(client: String) async throws {
        let entry =
            client == "codex"
            ? #"[mcp_servers.mneme]\ncommand = "old"\nargs = ["mcp", "--endpoints", "a:1", "--agent-id=ai:me"]"#
            : #"{"mcpServers":{"mneme":{"command":"old","args":["mcp","--endpoints","a:1","--agent-id=ai:me"]}}}"#
        try await ProcessFixture.run { fixture in
            try await shell(
                """
                install() { mneme mcp install --client \(client) --file entry "$@"; }
                printf '\(entry)\\n' > entry; chmod 644 entry
                says 'There are two stores: the agent uses the nodes at a:1' install
                grep '"mcp", "--endpoints", "a:1", "--agent-id=ai:me"]' entry
                says 'other users lose access' install --api-key mneme_secret
                lacks mneme_secret said; grep "<key $(printf mneme_secret | sha256sum | cut -c 1-16)>" said
                test $(stat -c %a entry) = 600
                says 'is up to date' install --endpoints a:1
                says 'store changes from the nodes at a:1 to the nodes at b:1' install --endpoints b:1
                lacks mneme_secret said entry; lacks a:1 entry
                says 'to your personal node' install --connection default
                lacks 'b:1\\|profile' entry; grep ai:me entry
                rm entry; install; grep '"--profile", "agent"' entry
                """, in: fixture)
        }
    }

    @Test func `install keeps a URL, finds a remote VS Code and ignores a snap's directory`() async throws {
        try await ProcessFixture.run { fixture in
            try await shell(
                """
                echo '{"mcpServers":{"mneme":{"url":"http://a:1/mcp?profile=core"}}}' | tee before > .claude.json
                says 'uses http://a:1/mcp and stays' mneme mcp install --client claude; cmp before .claude.json
                says 'store changes from the store behind' mneme mcp install --client claude --connection personal
                grep '"--profile", "core"' .claude.json
                mkdir .vscode-server; export XDG_DATA_HOME="$PWD/snap/code/181/.local/share"
                mneme mcp install --client vscode
                grep mneme .vscode-server/data/User/mcp.json; lacks snap/code .vscode-server/data/User/mcp.json
                says "^$PWD/.local/share/mneme" mneme personal status
                """, in: fixture)
        }
    }

    @Test func `one saved connection serves commands, agents and the console, and doctor finds two stores`()
        async throws
    {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            try await shell(
                """
                mneme mcp install --client claude; rm .config/mneme/connections.json
                says 'claude uses your personal node.*commands use the nodes at' mneme doctor --port \(fixture.port(1))
                eval "$(grep -o 'mneme connection add.*' said)"
                mneme doctor > said || true; lacks 'your agents' said
                mneme keys create --agent ada --may admin > key
                mneme connection add server --endpoints \(fixture.http(1)) --api-key-file key
                test $(stat -c %a .config/mneme/connections.json) = 600
                says 'server  *yes' mneme connection; lacks "$(cat key)" said
                mneme store -T shared -c text; says 'total.*1' mneme stats --connection server
                echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"memory_list"}}' > call
                says shared mneme mcp < call
                says 'invalid API key' mneme list --endpoints \(fixture.http(1))
                says 'no connection is named' mneme list --connection sever
                '\(MnemeProcess.executable)' console --port \(fixture.port(2)) > url & console=$!
                trap 'kill $console' EXIT
                until test -s url; do kill -0 $console; sleep 0.1; done
                says shared curl -s -H "X-API-Key: $(cut -d= -f2 url)" \(fixture.http(2))/api/v1/memories
                """, in: fixture)
        }
    }

    @Test func `hooks give relevant memories, capture without credentials and never fail`() async throws {
        try await ProcessFixture.run { fixture in
            try await shell(
                #"""
                mkdir shop; git init -q shop; (cd shop; mneme remember 'The staging database listens on port 6543')
                mneme mcp install --client claude --hooks --capture
                says 'is up to date' mneme mcp install --client claude
                line=$(grep -o -m 1 '"command": "[^"]*' .claude/settings.json | cut -d '"' -f 4)
                echo '{}' | sh -c "${line% ||*}"
                line="${line% ||*} --timeout 60"
                hook() { echo "{\"hook_event_name\":\"$1\",\"cwd\":\"$HOME/$2\"$3}" | sh -c "$line"; }
                says 'additionalContext.*6543' hook SessionStart shop
                says '6543.*UserPromptSubmit' hook UserPromptSubmit shop ',"prompt":"which port has the staging database?"'
                test -z "$(hook UserPromptSubmit shop ',"prompt":"write a poem about the autumn"' 2>&1)"
                mkdir blog; git init -q blog; test -z "$(hook SessionStart blog 2>&1)"
                for text in 'Log in with PASSWORD=hunter22 please' 'Done'; do
                  echo "{\"sessionId\":\"s\",\"message\":{\"role\":\"user\",\"content\":\"$text\"}}"
                done > session.jsonl
                hook Stop shop ",\"transcript_path\":\"$PWD/session.jsonl\""
                until grep -s 'Memories: \|rror' .local/share/mneme/capture.log; do sleep 0.1; done
                says 'credential. please' mneme list -n shop/conversations --json; lacks hunter22 said
                echo garbage | mneme mcp hook --client claude > said; test ! -s said
                mkfifo silent; mneme mcp hook --client claude --timeout 0.1 <> silent
                mneme mcp install --client claude --no-capture; lacks Stop .claude/settings.json
                mneme mcp uninstall --client claude; lacks mneme .claude.json .claude/settings.json
                """#, in: fixture)
        }
    }

    @Test func `hooks use the agent's store whatever the shell names, and a removed connection is reported`()
        async throws
    {
        try await ProcessFixture.run { fixture in
            try await shell(
                #"""
                mneme remember 'The staging database listens on port 6543'
                hook() { echo '{"hook_event_name":"SessionStart"}' | mneme mcp hook --timeout 60 --client "$@"; }
                mneme mcp install --client claude --connection personal; mneme mcp install --client codex
                for form in '${STORE}' '${env:STORE}' '${UNSET:-personal}' '$STORE'; do
                  echo '{"mcpServers":{"mneme":{"args":["mcp"],"env":{"MNEME_CONNECTION":"'$form'"}}}}' > entry
                  (export STORE=personal; says 6543 hook gemini --file entry)
                done
                (export MNEME_ENDPOINTS=not:valid; says 6543 hook claude; says 6543 hook codex
                  echo 'env_vars = ["OTHER", "MNEME_ENDPOINTS"]' >> .codex/config.toml; says 'did nothing' hook codex)
                mneme connection add work --endpoints \#(fixture.http(1))
                mneme mcp install --client claude --connection work; mneme connection remove work
                says "missing connection 'work'" mneme mcp install --client claude
                says "claude uses the missing connection 'work'" mneme doctor --port \#(fixture.port(1))
                mneme mcp install --client claude --connection default; lacks MNEME_ .claude.json
                """#, in: fixture)
        }
    }
}
