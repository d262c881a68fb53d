import Client
import ClusterTools
import Foundation
import Posix
import TestSupport
import Testing

/// Fixture helpers for `KeysEndToEndTests`.
extension ProcessFixture {
    /// Runs a shell script in which `mneme` connects to node 1.
    fileprivate func shell(_ lines: String) async throws {
        let head = """
            export MNEME_ENDPOINTS=\(http(1)) MNEME_API_KEY=$(cat admin.key 2> /dev/null)
            export XDG_CONFIG_HOME="$PWD/config"

            """
        try await ShellScript.run(head + lines, in: path)
    }
}

/// Runs the API key commands of docs/operations/authentication.md against real nodes.
@Suite(.serialized) struct KeysEndToEndTests {
    @Test func `a running cluster can require keys, keeps them across a restart and accepts a new node`() async throws {
        try await ProcessFixture.run { fixture in
            let peers = (1...2).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
            let nodes = try (1...2).map { try fixture.serve($0, "--node-id \($0) \(peers)") }
            for node in 1...2 { try await fixture.store(through: node) }
            try await fixture.shell(
                """
                mneme keys create --agent ada --may admin --gradually > admin.key
                mneme store -T open -c c --agent-id late
                export MNEME_API_KEY=$(cat admin.key)
                mneme cluster status | grep '127.0.0.1 *late'
                key=$(mneme keys create --agent ai:planner --may write --in 'ops/**' --expires-in 90d)
                mneme keys require
                export MNEME_ENDPOINTS=\(fixture.http(2))
                fails 'invalid API key' mneme list --api-key ''
                mneme store -n ops -T t -c c --api-key " $key "
                fails "lacks the permission 'write' in 'hr', but has it in 'ops/" mneme store -n hr -T t -c c --api-key $key
                mneme audit --agent ai:planner | grep '127.0.0.1 *stored'
                next=$(mneme keys rotate $key --endpoints \(fixture.http(1)))
                fails 'invalid API key' mneme list --api-key $key
                mneme keys whoami --api-key $next | grep 'write in ops'
                mneme keys revoke $next
                issuer=$(mneme keys create --issuer issuer.pem --generate --agent 'ai:*' --may write --in 'agents/**')
                token=$(mneme keys token --issuer issuer.pem --agent ai:scout --may write --in agents/scout)
                mneme store -n agents/scout -T t -c c --api-key $token
                mneme keys whoami --api-key $token | grep "$issuer *ai:scout *token"
                mneme subtrees set 'agents/**' --policy '{"write":"registered"}'
                fails 'not a registered agent' mneme store -n agents/scout -T u -c c --api-key $token
                mneme subtrees list | grep registered
                mneme subtrees remove 'agents/**'
                lacks ${token##*.} n1 n2 *.log
                for op in fill-memory get-memory; do
                    mneme load --op $op --keys 2 --clients 1 --seconds 1 > load
                    grep '"errors":0' load
                done
                lacks $key n1 n2 *.log
                """)
            nodes[0].child.send(SIGKILL)
            _ = await nodes[0].ended()
            let again = try fixture.serve(1, "")
            try await waitUntil("node 1 is back") { again.text.contains("ready") }
            try await fixture.shell("mneme keys list | grep -c revoked | grep 2")
            let third = try fixture.serve(
                3, "--join \(fixture.http(1)) --raft-port \(fixture.raftPort(3))",
                before: "export MNEME_API_KEY=$(cat admin.key); exec")
            try await waitUntil("node 3 has joined") { third.text.contains("ready") }
            try await fixture.shell("mneme list --endpoints \(fixture.http(3)) | grep open")
        }
    }

    private func freeBasePort() throws -> Int {
        let offsets = [0, 1, 2, 100, 101, 102]
        let free = try LoopbackPorts.free(20).first { port in offsets.allSatisfy { LoopbackPorts.isFree(port + $0) } }
        return try #require(free)
    }

    @Test func `cluster up passes flags to every node, whose bare address leads to the console`() async throws {
        try await ProcessFixture.run { fixture in
            let base = try freeBasePort()
            let up = try fixture.mneme(
                "cluster up --base-port \(base) -- --no-embeddings --api-key-file admin.key",
                before: "openssl rand -hex 32 > admin.key; exec")
            try await waitUntil("the command reports") { up.text.contains("Ctrl-C stops") || up.text.contains("Error") }
            try await fixture.shell(
                """
                for port in \(base) \(base + 1) \(base + 2); do
                    fails 401 curl -fsS 127.0.0.1:$port/api/v1/memories
                    curl -fsSL -A Mozilla/5.0 -H 'Accept: text/html' 127.0.0.1:$port | grep '<title>Mneme'
                done
                """)
            up.child.send(SIGTERM)
            _ = await up.ended()
        }
    }

    @Test func `cluster up restarts a cluster that requires keys without being given one`() async throws {
        try await ProcessFixture.run { fixture in
            let base = try freeBasePort()
            for command in ["keys create --agent ada --may admin > admin.key", "keys list"] {
                let up = try fixture.mneme(
                    "cluster up --base-port \(base)", before: "export MNEME_EMBEDDINGS=off; exec")
                try await waitUntil("the cluster is up") { up.text.contains("Ctrl-C stops") }
                try await fixture.shell("mneme \(command) --endpoints 127.0.0.1:\(base)")
                up.child.send(SIGTERM)
                _ = await up.ended()
            }
        }
    }

    @Test func `a renewed certificate keeps permissions granted by name but not by fingerprint`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.shell("mneme certs create --nodes 127.0.0.1; mneme certs create --clients planner")
            let node = try fixture.serve(1, "--certs mneme-certs/node-1 --require-client-cert")
            try await waitUntil("the node serves") { node.text.contains("ready") }
            try await fixture.shell(
                """
                mneme keys create --certs mneme-certs/node-1 --agent ada --may admin --certificate-name admin
                export MNEME_CERTS=mneme-certs/client-admin
                planner=mneme-certs/client-planner
                fails 'invalid API key' mneme list --certs $planner
                mneme keys create --agent ai:planner --may write --in ops --certificate $planner/tls.crt
                mneme store --certs $planner -n ops -T t -c c
                fails 'lacks the permission' mneme store --certs $planner -n hr -T t -c c
                mneme certs renew client-admin client-planner
                fails 'invalid API key' mneme list --certs $planner
                mneme audit -n ops | grep ai:planner
                echo '{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"memory_list"}}' > call
                mneme mcp --api-key mneme_wrong < call | grep 'set MNEME_API_KEY'
                mneme mcp --endpoints http://$MNEME_ENDPOINTS < call | grep 'the server requires TLS'
                mneme mcp install --client codex --file entry --yes --api-key ' mneme_own '
                grep 'MNEME_API_KEY = "mneme_own"' entry
                """)
        }
    }

    @Test(arguments: ["--may write --in ops/**", "--may admin --certificate-name mistyped"])
    func `creating the first key never locks its creator out`(words: String) async throws {
        try await ProcessFixture.run { fixture in
            try fixture.serve(1)
            try await fixture.store(through: 1)
            try await fixture.shell(
                """
                fails 'unknown role' mneme keys create --agent ai:planner --may wirte
                : > file
                (XDG_CONFIG_HOME="$PWD/file"; fails 'No key was made' mneme keys create --agent a \(words))
                mneme keys list | grep 'mode: open'
                mneme keys create --agent ai:planner \(words) > printed 2> advice
                lacks "$(cat config/mneme/admin-*.key)" printed advice
                fails 'invalid API key' mneme list
                eval "$(grep export advice)"
                mneme keys list | grep 'ai:planner.*valid'
                """)
        }
    }

    @Test func `invalid key flags are explained, and signatures match openssl and verify offline`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.shell(
                #"""
                serve="mneme serve --exit-with-parent --segment-bytes 9437184 --port 0"
                fails 'cannot read none' $serve --api-key-file none
                for name in '*' ops,hr; do fails 'repeat --in' mneme keys create --agent a --may read --in "$name"; done
                : > empty; fails 'empty is empty' $serve --api-key-file empty
                printf 'a\nb\n' > two; fails 'two must hold one key' $serve --api-key-file two
                fails 'neither an IP address' $serve --sync-from 127.0.0.1:9077
                ln -s '\#(MnemeProcess.executable)' ai-memory
                former() { env -u AI_MEMORY_NO_CONFIG HOME="$PWD" ./ai-memory ${serve#mneme}; }
                config=.config/ai-memory/config.toml
                mkdir -p $config; fails 'may hold an api_key' former
                rmdir $config; echo '"api_key" = ""' > $config; fails 'config.toml is empty' former
                printf 'single\r\n' > admin.key
                """#)
            let node = try fixture.serve(1, "--api-key-file admin.key")
            try await waitUntil("the node serves") { node.text.contains("ready") }
            try await fixture.shell(
                #"""
                if mneme keys create --agent ada --may admin >&- 2> said; then exit 1; fi
                mneme keys whoami --api-key "$(grep -o 'mneme_[0-9a-f]\{64\}' said)" | grep ada
                export MNEME_API_KEY=$(mneme keys create --agent ai:planner --may write --in ops)
                mneme signers add own.pem --generate > own.pub
                fails 'without --generate' mneme signers add spare.pem --generate --api-key mneme_wrong
                openssl genpkey -algorithm ed25519 -out other.pem
                openssl pkey -in other.pem -pubout -out other.pub
                fails 'not registered' mneme store -n ops -T t -c c --sign other.pem
                id=$(mneme store -n ops -T ' Deploy day ' -c Tuesday --sign own.pem | cut -d' ' -f2)
                mneme verify $id
                mneme get $id --json > memory.json
                printf 'mneme memory 1\n10:Deploy day,3:ops,7:Tuesday,' > message
                value=$(openssl pkeyutl -sign -rawin -inkey own.pem -in message | od -An -v -tx1 | tr -d ' \n')
                grep "\"attested\":\"ai:planner\".*\"value\":\"$value\"" memory.json
                export MNEME_ENDPOINTS=\#(fixture.http(2))
                mneme verify $id --file memory.json --public-key own.pub
                fails NOT mneme verify $id --file memory.json --public-key other.pub
                sed s/Tuesday/Friday/ memory.json > forged.json
                fails NOT mneme verify $id --file forged.json --public-key own.pub
                """#)
        }
    }
}
