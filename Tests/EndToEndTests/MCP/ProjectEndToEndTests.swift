import Testing

/// Follows repositories through the tools, hooks and commands, in an empty home directory.
@Suite struct ProjectEndToEndTests {
    private static let functions = #"""
        repo() { git init -q "$1"; git -C "$1" -c user.name=a -c user.email=a@b commit -q --allow-empty -m first
          test -z "$2" || git -C "$1" remote add origin "$2"; }
        at() { (cd "$1"; shift; "$@"); }
        call() { echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"'$1'","arguments":{'"$2"'}'"$3"'}}'; }
        agent() { mneme mcp --profile agent; }
        keep() { call remember "\"text\":\"$2\"" | at "$1" agent; }
        list() { call list | at "$1" agent; }
        hook() { echo '{"hook_event_name":"'${3:-SessionStart}'","cwd":"'$HOME/$2'","transcript_path":"'$HOME'/s.jsonl"}' |
          mneme mcp hook --timeout 60 --client $1 ${hook_flags-}; }

        """#

    private func shell(_ lines: String, hasServer: Bool = false) async throws {
        try await ProcessFixture.run { fixture in
            if hasServer { try await fixture.startNode(1) }
            try await InstallEndToEndTests().shell("server=\(fixture.http(1))\n" + Self.functions + lines, in: fixture)
        }
    }

    @Test func `projects of one name are apart`() async throws {
        try await shell(
            """
            repo a git@git.test:acme/backend.git; repo b git@git.test:globex/backend.git; mkdir -p c/backend
            says 'in backend[.]' keep a Tuesdays; says 'backend@globex.*git config' keep b Fridays
            at b mneme store -T t -c Sundays; says Tuesdays list a; lacks 'Fridays\\|Sundays' said
            mneme mcp install --client claude; says Fridays hook claude b; lacks Tuesdays said
            says Nothing list c/backend; says 'registered for git.test/globex/backend' at b mneme project
            git -C b config mneme.project backend; says Tuesdays list b
            """)
    }

    @Test func `a repository that Git cannot read is not taken for its folder`() async throws {
        try await shell(
            """
            mkdir workspace
            keep workspace Tuesdays
            mv workspace earlier
            repo workspace git@git.test:globex/billing.git
            call list | PATH=/nonexistent at workspace agent | grep 'Git is not installed'
            cp workspace/.git/config sound
            echo '[' >> workspace/.git/config
            says 'Git cannot read it' list workspace
            lacks Tuesdays said
            cp sound workspace/.git/config
            says 'project move workspace billing' list workspace
            lacks Tuesdays said
            """)
    }

    @Test func `a repository named global keeps its memories to itself`() async throws {
        try await shell("repo Global; repo a; keep Global Tuesdays; says Tuesdays list Global; says Nothing list a")
    }

    @Test func `all forms of a remote are one project`() async throws {
        try await shell(
            """
            repo a git@git.test:Acme/Shop.git; keep a Tuesdays
            for url in https://me:secret@git.test/acme/shop/ ssh://git@ssh.git.test:443/ACME/SHOP work:acme/shop; do
              rm -rf b; repo b $url; says Tuesdays list b
            done
            says git.test/acme/shop mneme records get shop mneme.project; lacks secret said
            repo c https://other.test/acme/shop; says Nothing list c
            repo d https://other.test/acme/shop; git -C d remote rename origin upstream
            git -C d config url.https://git.test/.insteadOf https://other.test/; says Tuesdays list d
            """)
    }

    @Test func `worktrees and local clones share the memories of a repository without a remote`() async throws {
        try await shell(
            """
            repo shop; git -C shop worktree add -q ../feature; keep feature Tuesdays; says Tuesdays list shop
            git clone -q shop copy; says Tuesdays list copy
            git -C shop worktree add -q ../old; mneme remember -n old Fridays
            says 'Fridays.*project move old shop' list old; mneme project move old shop; says Tuesdays list old
            """)
    }

    @Test func `memories follow a repository, and can move to its new name`() async throws {
        try await shell(
            """
            repo proto; keep proto Tuesdays; mv proto a; says Tuesdays list a
            git -C a remote add origin git@git.test:acme/rocket.git; says Tuesdays list a
            git -C a remote rename origin hub; says Tuesdays list a
            repo clone https://git.test/acme/rocket; says Tuesdays list clone; repo proto; says Nothing list proto
            cp -r a copy; git -C copy remote set-url hub git@git.test:acme/other; says Nothing list copy
            for name in proto rocket; do mneme store -n $name/conversations -T same -c "of $name"; done
            says 'nothing was moved' mneme project move proto rocket unknown
            says 'would move 2' mneme project move proto rocket --dry-run
            says 'moved 2 of 2' at a mneme project move proto rocket
            says 'project: *rocket' at clone mneme project; says Tuesdays list clone
            says 'of proto' mneme list -n rocket/conversations --json; grep 'of rocket' said
            git -C a remote set-url hub git@git.test:globex/rocket; says 'Nothing.*mneme.project rocket' list a
            """)
    }

    @Test func `memories of an earlier release stay with the directories that had them`() async throws {
        try await shell(
            """
            repo a git@git.test:acme/backend; repo b git@git.test:globex/backend; mneme remember -n backend Earlier
            says Earlier list a; says Earlier list b; keep a Tuesdays; keep b Fridays
            says Earlier list a; lacks Fridays said; says Earlier list b; lacks Tuesdays said
            """)
    }

    @Test func `store and consolidate keep projects apart before an agent has used them`() async throws {
        try await shell(
            """
            repo a git@git.test:acme/api; repo b git@git.test:globex/api; repo global
            at a mneme store -T t -c Tuesdays; at global mneme store -T t -c Sundays
            note() { at b mneme store -T $1 -c Fridays | cut -d' ' -f2; }
            at b mneme consolidate $(note one),$(note two) -T both -s Fridays
            says both list b; lacks 'Tuesdays\\|Sundays' said; says Tuesdays list a; lacks Fridays said
            """)
    }

    @Test func `projects find their memories without the record`() async throws {
        try await shell(
            """
            repo a git@git.test:acme/api; repo b git@git.test:globex/api; keep a Tuesdays; keep b Fridays
            mneme records delete api mneme.project; says Fridays list b; lacks Tuesdays said; says Tuesdays list a
            """)
    }

    @Test(arguments: ["list a", "true"])
    func `an old project keeps the namespace that it had without records`(first: String) async throws {
        try await shell(
            """
            repo a git@git.test:acme/api; repo b git@git.test:globex/api
            mneme remember -n api/@acme.$(printf git.test/acme/api | sha256sum | cut -c 1-6) Tuesdays; \(first)
            keep b Fridays; says Tuesdays list a; lacks Fridays said; says Fridays list b; lacks Tuesdays said
            """)
    }

    @Test func `an unusual remote names its project without credentials`() async throws {
        try await shell(
            """
            repo a unset
            for url in 'https://git.test/a/shop.git?token=secret' https://me:x/secret@git.test/a/shop git.test:a/shop/.git
            do git -C a remote set-url origin "$url"
              says '"git.test/a/shop","namespace":"shop"' at a mneme project --json
            done
            git -C a remote set-url origin codecommit://shop; says '"identity":"shop/' at a mneme project --json
            """)
    }

    @Test func `origin can be renamed beside another remote`() async throws {
        try await shell(
            """
            url=git@git.test:acme; repo a $url/shop; repo b $url/shop; keep a Tuesdays
            for name in a b; do
              says Tuesdays list $name; git -C $name remote add other $url/other; git -C $name remote rename origin hub
              says Tuesdays list $name
            done
            git -C b config branch.main.remote other; says Nothing list b
            """)
    }

    @Test func `a renamed remote takes its own memories away from the old address`() async throws {
        try await shell(
            """
            repo a git@git.test:acme/Starter; keep a Tuesdays; git -C a remote set-url origin git@git.test:acme/shop
            says Tuesdays list a; repo b git@git.test:acme/starter; says Nothing list b
            git -C b remote set-url origin git@git.test:acme/shop; says Tuesdays list b
            """)
    }

    @Test(arguments: [
        "repo b $url/starter; list b; git -C b remote set-url origin $url/shop",
        "repo b $url/starter; list b; git -C b remote remove origin; list b; git -C b remote add origin $url/shop",
        "git -C a remote remove origin; list a; git clone -q a b; list b; git -C b remote set-url origin $url/shop",
        "mv a b; repo a $url/starter; keep a Sundays; git -C b remote set-url origin $url/shop",
    ])
    func `the clone of a template is a new project`(steps: String) async throws {
        try await shell(
            """
            url=git@git.test:acme; repo a $url/starter; keep a Tuesdays; \(steps)
            says 'Nothing.*project move starter shop' list b; keep b Fridays; says Tuesdays list a; lacks Fridays said
            at b mneme project move starter shop; says Tuesdays list b; says Fridays list a
            """)
    }

    @Test func `an old project does not see what another wrote before it was opened`() async throws {
        try await shell(
            #"""
            repo a git@git.test:acme/api; repo b git@git.test:globex/api
            old=$(mneme store -n api -T t -c Earlier | cut -d' ' -f2); id=$(mneme remember -n api Wrong | cut -d' ' -f2)
            keep a Tuesdays; mneme correct $id Sundays; mneme promote $old; mneme store -n api/conversations -T talk -c zebra
            says Earlier list b; lacks 'Tuesdays\|Sundays' said; call recall '"query":"zebra"' | says Nothing at b agent
            says 'Sundays.*Tuesdays' list a; grep Earlier said; lacks Wrong said
            """#)
    }

    @Test func `old worktrees and plain directories of one name are apart`() async throws {
        try await shell(
            #"""
            for name in a b; do repo $name; git -C $name worktree add -q ../$name.trees/fix; done
            mneme remember -n fix Earlier; keep a.trees/fix Tuesdays; says Earlier list b.trees/fix; lacks Tuesdays said
            mkdir fix; at fix mneme store -T t -c Fridays; says Tuesdays list a.trees/fix; lacks Fridays said
            """#)
    }

    @Test func `with keys, a second project only reads earlier memories until the user decides`() async throws {
        let lines = """
            repo fork git@git.test:bob/shop; list shop; says Earlier list fork; says 'Another project' keep fork Fridays
            keep shop Tuesdays; mneme mcp install --client claude
            says 'systemMessage.*mneme.project shop@bob' hook claude fork; lacks Tuesdays said
            mkdir -p new/shop; says 'key is limited' list new/shop; lacks Tuesdays said
            at new/shop sh -c "$(cut -d'`' -f4 said)"; says Tuesdays list new/shop; lacks Fridays said
            """
        try await shell(Self.narrowKey + lines, hasServer: true)
    }

    @Test func `separated projects keep earlier conversations, and correct nothing for each other`() async throws {
        try await shell(
            #"""
            repo a git@git.test:acme/api; repo b git@git.test:globex/api
            id=$(mneme remember -n api Earlier | cut -d' ' -f2); mneme store -n api/conversations -T talk -c zebra
            list a; list b; call recall '"query":"zebra"' | says talk at a agent
            correct() { call correct '"id":"'$id'","text":"Fridays"' | at a agent; }
            says 'another project' correct; $(grep -o 'mneme project move[^"]*' said)
            says Corrected correct; says Nothing list b
            """#)
    }

    @Test func `a moved fact keeps its date until it is stated again`() async throws {
        try await shell(
            #"""
            repo shop; old='The deploy day is Tuesday'; mneme remember -n proto "$old"; mneme remember -n proto Twice
            keep shop 'The deploy day is now Friday'; keep shop Twice
            newest() {
                mneme list -n shop --json | jq -r '.memories | map(select(.content != "Twice"))
                    | max_by(.updated_at as $at | (.metadata.mneme_stated | select(.at == $at).stated_at) // $at).content'
            }
            mneme project move proto next; mneme project move next shop
            says Friday newest
            says Twice list shop; lacks ': Twice' said
            keep shop "$old"; says Tuesday newest
            """#)
    }

    @Test func `a project that is gone with its settings is not captured`() async throws {
        try await shell("mneme mcp install --client claude --capture; says 'is gone' hook claude secret SessionEnd")
    }

    @Test func `a root names the project, and remember warns without one`() async throws {
        try await shell(
            #"""
            repo 'my shop'; keep 'my shop' Tuesdays; roots='{"roots":[{"uri":"file://'$HOME'/my%20shop"}]}'
            { echo '{"jsonrpc":"2.0","id":0,"method":"initialize","params":{"capabilities":{"roots":{}}}}'; call list
              until grep -qs 'roots/list\|Nothing' out; do sleep 0.05; done
              echo '{"jsonrpc":"2.0","id":"mneme-roots-1","result":'$roots'}'; } | agent > out
            grep Tuesdays out; lacks error out
            prefix=io.modelcontextprotocol
            meta=',"_meta":{"'$prefix'/protocolVersion":"2026-07-28","'$prefix'/clientCapabilities":{"roots":{}}}'
            call list '' "$meta" | says input_required agent
            call list '' "$meta"',"inputResponses":{"roots":'$roots'}' | says Tuesdays agent
            says 'every project' keep . Fridays
            """#)
    }

    @Test func `a hook works after its directory was removed`() async throws {
        try await shell(
            """
            repo shop; keep shop Tuesdays; mneme mcp install --client claude; says Tuesdays hook claude shop/gone/too
            export CLAUDE_PROJECT_DIR=$HOME/shop; says Tuesdays hook claude gone
            """)
    }

    @Test(arguments: ["claude", "codex", "cursor", "gemini"])
    func `a hook does nothing where its entry is replaced or disabled`(client: String) async throws {
        try await shell(
            #"""
            repo shop; mkdir shop/src; keep shop Tuesdays; mneme mcp install --client \#(client)
            start() { hook \#(client) shop/src \#(client == "cursor" ? "sessionStart" : ""); }
            stops() { mkdir -p $(dirname $1); touch $1; cp $1 before; echo "$2" > $1
              says 'did nothing' start; grep -F "$1" said; mv before $1; }
            other='{"mcpServers":{"mneme":{"command":"mneme","args":["mcp","--namespace=other"]}}}'
            case \#(client) in
            claude)
              stops shop/.mcp.json "$other"; stops shop/.mcp.json '{"mcpServers":'
              for scope in "$other" '{"disabledMcpServers":["mneme"]}'; do
                stops .claude.json "{\"projects\":{\"$HOME/shop\":$scope},$(tail -c +2 .claude.json)"
              done
              stops shop/.claude/settings.json '{"deniedMcpServers":[{"serverName":"mneme"}]}'
              cp .claude.json shop/.mcp.json;;
            codex)
              stops .codex/config.toml "$(sed '1a enabled = false # was true' .codex/config.toml)"
              stops shop/.codex/config.toml '[mcp_servers.mneme.env]'
              stops shop/.codex/config.toml 'mcp_servers.mneme.enabled = false'
              sed -i '1a enabled = true' .codex/config.toml;;
            cursor)
              stops shop/.cursor/mcp.json "$other"
              stops .cursor/projects/$(printf %s ${HOME#/}/shop | tr -cs A-Za-z0-9 -)/mcp-disabled.json '["mneme"]';;
            gemini)
              for text in "$other" '{"mcp":{"excluded":["Mneme"]}}' '{"mcp":{"allowed":["other"]}}'; do
                stops shop/.gemini/settings.json "$text"
              done
              stops .gemini/mcp-server-enablement.json '{"mneme":{"enabled":false}}'
              stops .gemini/trustedFolders.json "{\"$HOME/shop\":\"DO_NOT_TRUST\"}";;
            esac
            says Tuesdays start
            """#)
    }

    private static let narrowKey = """
        admin=$(mneme keys create --endpoints $server --agent ada --may admin)
        mneme remember --endpoints $server --api-key $admin -n global Secret
        mneme keys create --endpoints $server --api-key $admin --agent bob --may write --in shop > key
        mneme connection add team --endpoints $server --api-key-file key --use
        repo shop git@git.test:acme/shop; mneme remember -n shop Earlier

        """

    @Test func `a Gemini hook ignores the key in the shell`() async throws {
        let lines = """
            mneme mcp install --client gemini; export MNEME_API_KEY=$admin
            says Earlier hook gemini shop; lacks Secret said
            """
        try await shell(Self.narrowKey + lines, hasServer: true)
    }

    @Test(arguments: ["gemini", "codex", "claude --connection team"])
    func `a hook ignores a key file that its agent does not get`(client: String) async throws {
        let lines = """
            mneme mcp install --client \(client); echo $admin > token; export MNEME_API_KEY_FILE=$HOME/token
            says Earlier hook \(client.prefix { $0 != " " }) shop; lacks Secret said
            """
        try await shell(Self.narrowKey + lines, hasServer: true)
    }

    @Test(arguments: [
        "export MNEME_API_KEY=$admin; says Earlier hook claude shop; lacks Secret said",
        "mneme mcp install --client claude --connection personal; lacks /key .claude.json",
    ])
    func `an entry's key file replaces other keys, and stays with its store`(check: String) async throws {
        let lines = """
            mneme connection add team --endpoints $server --api-key $admin
            echo '{"mcpServers":{"mneme":{"command":"mneme","env":{"MNEME_API_KEY_FILE":"'$HOME'/key"}}}}' > .claude.json
            mneme mcp install --client claude --profile agent; \(check)
            """
        try await shell(Self.narrowKey + lines, hasServer: true)
    }

    @Test func `a key file counts if the variable is blank and there is no flag`() async throws {
        let lines = """
            echo $admin > token; export MNEME_API_KEY_FILE=$HOME/token
            who() { MNEME_API_KEY=$1 mneme keys whoami $2 ${2:+""} 2>&1 || true; }
            says ' ada ' who ''; says ' ada ' who ' '; says ' bob ' who $(cat key); says invalid who '' --api-key
            export MNEME_CONNECTION=team MNEME_ENDPOINTS=; says 'mcp install' who ''
            """
        try await shell(Self.narrowKey + lines, hasServer: true)
    }

    @Test func `the next hook reports a capture that the key denies`() async throws {
        let lines = """
            mneme mcp install --client claude --capture
            hook_flags=--capture-in=team
            for text in one two; do echo '{"sessionId":"s","message":{"role":"user","content":"'$text'"}}'; done > s.jsonl
            hook claude shop Stop
            for event in Stop SessionStart; do
              until grep -s '^Error' .local/share/mneme/capture.log; do sleep 0.1; done
              says 'systemMessage.*not captured.*shop/conversations' hook claude shop $event
            done
            says Earlier hook claude shop; lacks systemMessage said
            """
        try await shell(Self.narrowKey + lines, hasServer: true)
    }
}
