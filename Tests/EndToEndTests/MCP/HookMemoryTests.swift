import Foundation
import Testing

/// What the hooks give to a conversation and what they capture of it, with a node that has no model.
struct HookMemoryTests {
    /// Runs a script in the repository `shop`. `say ROLE TEXT` extends a transcript, and `capture` lists what is stored.
    func shell(_ lines: String) async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(1)
            let head = #"""
                export MNEME_ENDPOINTS=\#(fixture.http(1))
                hook() {
                  printf '{"session_id":"%s","hook_event_name":"%s",%s}' "$@" |
                    mneme mcp hook --client claude --timeout 60
                }
                prompt() { hook "$1" UserPromptSubmit "\"prompt\":\"$2\""; }
                say() {
                  n=$((n + 1)); id=$(printf '"%036d"' $n)
                  printf '{"sessionId":"%s","uuid":%s,"parentUuid":%s,"message":{"role":"%s","content":"%s"}%s}\n' \
                    ${session:-s} $id ${parent:-null} "$@" ",\"timestamp\":\"$(date -u +%FT%T.%3NZ)\"" >> s.jsonl
                  parent=$id
                }
                capture() {
                  mneme mine --min-messages 2 -n ${1:-shop}/conversations s.jsonl || return
                  mneme list -n ${1:-shop}/conversations --json > stored
                }
                stop() { mneme mcp capture s.jsonl > said 2>&1 || true; cat said; mneme list --json > stored; }
                holder() { mneme search "$1" --json | grep -Eo '"id": ?"[^"]*' | cut -d '"' -f 4; }
                elsewhere() {
                  unset MNEME_ENDPOINTS
                  mneme connection use personal; trap 'mneme personal stop' EXIT
                }
                git init -q shop; cd shop; mneme mcp install --client claude --endpoints $MNEME_ENDPOINTS

                """#
            try await ShellScript.run(head + lines, in: fixture.path)
        }
    }

    @Test func `standing preferences are given at the start, however many facts are newer`() async throws {
        try await shell(
            #"""
            mneme remember -n global 'Never push without asking'; mneme remember 'The user prefers small commits'
            mkdir notes; for n in $(seq 25); do echo "Fact $n" > notes/$n.md; done
            mneme mine notes -n global; mneme mine notes -n shop; mneme remember 'The cart is done'
            hook a SessionStart '"source":"startup"' | grep 'Never push' | grep 'small commits' | grep 'cart is done'
            """#)
    }

    @Test(arguments: [2, 12]) func `a request is found in the middle of a prompt`(sentences: Int) async throws {
        let other = String(
            repeating: "The meeting with the auditors went on for most of the afternoon. ", count: sentences)
        try await shell(
            """
            mneme remember 'The staging database listens on port 6543'
            prompt a '\(other)Connect to the staging database. \(other)' | grep 6543
            """)
    }

    @Test func `a sentence of context that matches a memory does not hide the request`() async throws {
        let other = String(repeating: "The meeting with the auditors went on for most of the afternoon. ", count: 7)
        try await shell(
            """
            mneme remember 'The staging database listens on port 6543'
            mneme remember 'The auditors meeting is each afternoon'
            prompt a '\(other)Connect to the staging database. Thanks.' | grep 6543
            """)
    }

    @Test func `a memory is given once, and again after a compaction or an edit`() async throws {
        try await shell(
            #"""
            mneme remember 'We deploy on Tuesdays'
            prompt a deploy | grep Tuesdays; prompt a 'deploy it' | lacks .; prompt b deploy | grep Tuesdays
            hook a SessionStart '"source":"resume"' | lacks .
            hook a SessionStart '"source":"compact"' | grep Tuesdays; prompt a deploy | lacks .
            mneme update $(holder deploy) --content 'We deploy on Fridays'; prompt a deploy | grep Fridays
            """#)
    }

    @Test func `the client's own messages get no memories`() async throws {
        try await shell(
            """
            mneme remember 'We deploy on Tuesdays'
            prompt a '<task-notification> deploy on Tuesdays </task-notification>' | lacks .
            prompt a '<task-notification>x</task-notification> Full transcript available at: deploy Tuesdays' | lacks .
            prompt a '<system-reminder>x</system-reminder> deploy' | grep Tuesdays
            """)
    }

    @Test(arguments: ["erase --no-wait", "delete"])
    func `a removed part stays out when the conversation grows, forks or moves`(removal: String) async throws {
        try await shell(
            """
            say user 'The door opens with swordfish'; say assistant Noted; capture
            (export HOME="$PWD/elsewhere"; mneme \(removal) $(holder swordfish))
            capture; lacks swordfish stored
            say user 'And the window?'; say assistant "$(seq -s ' ' 3000) shut"; capture
            lacks swordfish stored; grep -q window stored; grep -q shut stored
            mneme \(removal) $(holder shut); say user Thanks; capture; lacks shut stored; grep -q Thanks stored
            mneme project move shop store; capture store; lacks 'swordfish\\|shut' stored
            sed -i 's/"s"/"fork"/' s.jsonl; capture store; lacks 'swordfish\\|shut' stored
            """)
    }

    @Test func `an erased part stays out after its project is split`() async throws {
        try await shell(
            """
            say user 'The door opens with swordfish'; say assistant Noted; capture
            mneme erase --no-wait $(holder swordfish); say user Thanks
            capture shop/@acme.5d01c7; lacks swordfish stored; grep -q Thanks stored
            mneme project move shop/@acme.5d01c7 store; capture store; lacks swordfish stored
            """)
    }

    @Test func `no title quotes an erased part`() async throws {
        try await shell(
            """
            say user 'The door opens with swordfish'; say assistant Noted; say user "$(seq -s ' ' 3000) shut"; capture
            mneme erase --no-wait $(holder Noted); mneme export | lacks swordfish
            mneme mine s.jsonl; mneme erase --no-wait $(holder Noted); mneme export | lacks swordfish
            """)
    }

    @Test(arguments: [
        "mneme erase --no-wait", "mneme delete", "mneme mine -n shop/conversations other.jsonl; mneme delete",
    ])
    func `a removed part that was captured without a record stays out`(removal: String) async throws {
        try await shell(
            """
            say user Hello; sed 's/"s"/"other"/' s.jsonl > other.jsonl
            say user 'The door opens with swordfish'; say assistant "$(seq -s ' ' 3000) shut"; capture
            id=$(holder swordfish); mneme records erase shop/conversations --no-wait
            \(removal) $id; capture; lacks swordfish stored; grep -q shut stored
            say user Thanks; capture; lacks swordfish stored; grep -q Thanks stored
            """)
    }

    @Test func `an erasure without a record keeps earlier messages out, and says so once`() async throws {
        try await shell(
            """
            say user 'The door opens with swordfish'; say assistant Noted; capture; say user Uncaptured
            mneme erase --no-wait $(holder swordfish); mneme records erase shop/conversations --no-wait
            mneme remember Hello; mneme project move shop store
            for project in store shop; do
              fails 'error: .* left out' capture $project
              capture $project; lacks swordfish stored; grep -q Uncaptured stored
            done
            """)
    }

    @Test func `a removed part stays out if its record is older than its text`() async throws {
        try await shell(
            """
            say user Hello; say assistant Noted; capture; say user swordfish
            part=$(holder Hello); mneme update $part --content swordfish; say user Uncaptured; mneme delete $part
            capture; lacks swordfish stored; grep -q Uncaptured stored
            """)
    }

    @Test func `a copy with new ids and times omits an erased part, and a similar conversation is whole`() async throws
    {
        try await shell(
            """
            restart() { rm -f s.jsonl; parent=; say user "The code is $1"; say assistant Noted; }
            restart 4711; capture; mneme erase --no-wait $(holder 4711)
            restart 4711; say user Thanks; sed -i 's/"s"/"fork"/' s.jsonl; capture
            lacks 'is 4711' stored; grep -q Thanks stored
            restart 4712; sed -i 's/"s"/"other"/' s.jsonl; capture; grep -q 'is 4712' stored
            """)
    }

    @Test func `an erasure without a record holds after the audit log has lost it`() async throws {
        try await shell(
            """
            say user 'The door opens with swordfish'; say assistant Noted; stop
            mneme erase --no-wait $(holder swordfish); mneme records erase shop/conversations --no-wait
            mneme retention --stream-changes 1000 --namespace-changes 0
            mkdir notes; for note in $(seq 1010); do echo "Fact $note" > notes/$note.md; done
            mneme mine notes; say user Uncaptured
            stop; grep 'error: .* left out' said
            stop; lacks swordfish stored; grep -q Uncaptured stored
            """)
    }

    @Test(arguments: [#"say user "$(seq -s ' ' 3000)""#, "mneme remember -n other Hello"])
    func `an erasure without a record holds after an import`(remainder: String) async throws {
        try await shell(
            """
            \(remainder); say user 'The door opens with swordfish'; say assistant Noted; stop
            mneme erase --no-wait $(holder swordfish); mneme records erase shop/conversations --no-wait
            mneme export > all.json; elsewhere; mneme import all.json; say user Thanks
            stop; grep 'error: .* left out' said
            stop; lacks swordfish stored; grep -q Thanks stored
            say user Running; sed -E 's/"id": ?"..../"id":"0000/g; s/"namespace": ?"/&x/g' all.json > more.json
            mneme import more.json; say assistant Done; stop; grep -q Running stored
            """)
    }

    @Test func `an erasure without a record holds after the restore of an earlier backup`() async throws {
        try await shell(
            """
            mneme remember Hello; mneme backup early.tar
            say user 'The door opens with swordfish'; say assistant Noted; stop
            mneme erase --no-wait $(holder swordfish); elsewhere; mkdir -p -m 700 ~/.local/share/mneme
            mneme restore --from early.tar --data-dir ~/.local/share/mneme/data
            stop; grep 'error: .* left out' said
            say user Thanks; mneme personal stop; stop; lacks swordfish stored; grep -q Thanks stored
            """)
    }

    @Test func `an import does not keep earlier conversations out`() async throws {
        try await shell(
            """
            say user One
            say assistant Noted
            mneme remember -n other Hello
            mneme export > all.json
            elsewhere
            mneme import all.json
            capture
            grep -q 'One.*Noted' stored
            """)
    }

    @Test func `an erased part stays out when its directory gets another namespace`() async throws {
        try await shell(
            """
            say user 'The door opens with swordfish'; say assistant Noted; capture
            mneme erase --no-wait $(holder swordfish); say user Thanks; capture
            capture store; lacks swordfish stored; grep -q Thanks stored
            """)
    }

    @Test func `a project does not move without the records of its removed parts`() async throws {
        try await shell(
            """
            mneme remember Hello; admin=$(mneme keys create --agent ada --may admin)
            export MNEME_API_KEY=$(mneme keys create --api-key $admin --agent bob --may write --in shop --in store)
            fails 'nothing was moved' mneme project move shop store
            """)
    }

    @Test(arguments: [
        "mneme records erase shop/conversations --no-wait; mneme export > all.json; elsewhere; mneme import all.json",
        // A peer that has not received anything yet.
        "elsewhere",
        #"elsewhere; sed -i 's/"s"/"fork"/; s/"0000/"1111/g' s.jsonl; session=fork; parent=${parent/0000/1111}"#,
        // An earlier release keeps no log.
        "elsewhere; rm -rf ~/.local/state",
        "git config mneme.project second",
        """
        git config mneme.project second; admin=$(mneme keys create --agent ada --may admin)
        export MNEME_API_KEY=$(mneme keys create --api-key $admin --agent bob --may write --in 'second/**')
        """,
    ])
    func `a hook does not send erased text to a place that has no trace of it`(change: String) async throws {
        try await shell(
            """
            git config mneme.project \(change.contains("second") ? "first" : "shop")
            say user 'The door opens with swordfish'; say assistant Noted; stop
            mneme erase --no-wait $(holder swordfish); \(change)
            say user Thanks; say assistant Welcome; stop; lacks swordfish stored; grep 'error: .* left out' said
            say user More; stop; lacks error: said; lacks swordfish stored; grep -q 'Thanks.*More' stored
            mneme mine -n $(git config mneme.project)/conversations s.jsonl; stop; grep -q swordfish stored
            """)
    }

    @Test func `a hook stores turns that were never sent, also after an import and in a fork`() async throws {
        try await shell(
            """
            mneme remember -n other Hello; mneme export > all.json; elsewhere
            mneme mcp install --client claude --connection personal --capture
            say user One; say assistant Noted; say user Two; say assistant Noted; stop
            say user Three; say assistant Done; mneme import all.json; say user Four; stop
            lacks error: said; grep -q 'One.*Two.*Three.*Four' stored
            sed -i 's/"s"/"fork"/' s.jsonl; session=fork; say user Five; stop; grep '8 kept' said; lacks error: said
            """)
    }

    @Test func `nothing is captured through a node that does not list the removed parts`() async throws {
        let path = NSTemporaryDirectory() + UUID().uuidString
        let node = try StubNode(
            path: path, status: ["memories": [], "imported": 1, "errors": []], backup: [], declaredBytes: 0)
        defer {
            node.stop()
            unlink(path)
        }
        try await shell(
            """
            git config mneme.project shop; say user Hello; say assistant Noted; MNEME_ENDPOINTS=\(node.endpoint)
            fails 'did not list the removed parts' mneme mcp capture s.jsonl
            """)
    }

    @Test func `ai-memory imports the records of projects and of capture, and no others`() async throws {
        try await shell(
            """
            mneme remember Hello; say user swordfish; say assistant Noted; capture; mneme export > all.json
            mneme records delete shop mneme.project; ln -s '\(MnemeProcess.executable)' ai-memory
            ./ai-memory import < all.json; mneme records get shop mneme.project; mneme export | grep -c captured/
            sed s/mneme.project/other/ all.json | fails 'has records' ./ai-memory import
            """)
    }

    @Test func `ai-memory imports with a write key as that key's agent`() async throws {
        try await shell(
            """
            mkdir ../other; (cd ../other; mneme remember Elsewhere)
            mneme remember Hello; mneme export > all.json; mneme delete $(holder Hello)
            admin=$(mneme keys create --agent ada --may admin); ln -s '\(MnemeProcess.executable)' ai-memory
            export MNEME_API_KEY=$(mneme keys create --api-key $admin --agent bob --may write --in 'shop/**')
            ./ai-memory import < all.json | grep 'imported: 1'
            """)
    }

    @Test func `a key that may only write in the project captures, and keeps an erased part out`() async throws {
        try await shell(
            """
            admin=$(mneme keys create --agent ada --may admin)
            export MNEME_API_KEY=$(mneme keys create --api-key $admin --agent bob --may write --in 'shop/**')
            say user 'The door opens with swordfish'; say assistant Noted; capture; say user More; capture
            mneme erase --api-key $admin --no-wait $(holder swordfish)
            say user Thanks; capture; lacks swordfish stored; grep -q Thanks stored
            """)
    }

    @Test func `a subagent gets the rules that its parent has, and a refusal is reported at the start`() async throws {
        try await shell(
            #"""
            mneme remember 'Never push without asking'
            hook a SessionStart '"source":"startup"' | grep 'Never push'
            hook a SubagentStart '"agent_id":"b"' | grep 'Never push.*SubagentStart'
            prompt a push | lacks .
            mneme keys create --agent ada --may admin
            hook b SessionStart '"source":"startup"' | grep 'systemMessage.*401'
            prompt b push | lacks .
            fails 'claude refuses its key' mneme doctor
            """#)
    }

    @Test func `a first prompt that was taken back leaves neither text nor title`() async throws {
        try await shell(
            """
            say user 'We use Oracle'; say assistant Noted; capture
            parent=; say user 'We use Postgres'; say assistant Noted; capture; lacks Oracle stored; grep Postgres stored
            """)
    }
}
