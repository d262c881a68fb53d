import ClusterTools
import Foundation
import Harness
import JSON
import Posix
import Testing

/// `mneme mcp` with misbehaving clients and failing nodes.
@Suite(.serialized) struct RelayTests {
    private static func store(_ title: String, _ content: String = "c") -> JSONValue {
        ["arguments": ["content": .string(content), "title": .string(title)], "name": "memory_store"]
    }

    @Test func `forty pipelined calls are answered in order, even after the input is closed`() async throws {
        try await TestUser.run { user in
            let agent = try user.agent()
            await agent.send("initialize", ["clientInfo": ["name": "My Editor!"]])
            for _ in 0..<40 { await agent.send("tools/call", Self.store("same")) }
            await agent.send(Array(#"{"jsonrpc":"2.0","id":"#.utf8))
            agent.closeInput()
            for id in 1...41 {
                let reply = try await agent.receive()
                #expect(reply["id"]?.integerValue == id && reply.text.contains("duplicate") == (id > 2))
                #expect(id == 1 || reply.text.contains("ai:My-Editor@"))
            }
            #expect(try await agent.receive()["error"]?["code"] == -32_700)
            #expect(await agent.waitForExit() == .code(0))
        }
    }

    @Test func `an idempotency key still applies when its client restarts as a new process`() async throws {
        try await TestUser.run { user in
            for _ in 0..<2 {
                let agent = try user.agent()
                await agent.send("initialize", ["clientInfo": ["name": "editor"]])
                _ = try await agent.receive()
                try await agent.call("gc")
                let stored = try await agent.call("store", ["content": "c", "idempotency_key": "k", "title": "t"])
                #expect(stored["duplicate"] == nil)
            }
        }
    }

    @Test func `the session continues after invalid UTF-8 and overlong lines`() async throws {
        try await TestUser.run { user in
            let agent = try user.agent()
            await agent.send([0x0d, 0x0a, 0x22, 0xff, 0x22, 0x0a] + [UInt8](repeating: 0x78, count: 17 << 20) + [0x0a])
            for _ in 0..<2 { #expect(try await agent.receive()["error"]?["code"] == -32_700) }
            let id = await agent.send("tools/call", Self.store("t", String(repeating: "x", count: 3 << 20)))
            let reply = try await agent.receive()
            #expect(reply["id"] == id && reply.text.contains("content exceeds max size"))
            #expect(try await agent.call("stats")["total"] == 0)
        }
    }

    @Test func `a client that never reads does not block other clients`() async throws {
        try await TestUser.run { user in
            let silent = try user.agent()
            let id =
                try await silent.call("store", ["content": .string(SingleNode.noise(60_000)), "title": "t"])["id"]
                ?? .null
            for _ in 0..<100 { await silent.send("tools/call", ["arguments": ["id": id], "name": "memory_get"]) }
            #expect(try await user.agent().call("delete", ["id": id])["deleted"] == true)
            #expect(try await silent.receive()["id"] == 2)
        }
    }

    @Test func `a cancelled call is never answered, and a ping does not wait for a slow one`() async throws {
        try await TestUser.run { user in
            let agent = try user.agent([MnemeProcess.executable, "mcp", "--timeout", "3600"])
            try await agent.call("stats")
            let node = try await user.processID()
            kill(node, SIGSTOP)
            defer { kill(node, SIGCONT) }
            for delay in [200, 200, 0] {
                let slow = await agent.send("tools/call", Self.store("t"))
                try await Task.sleep(for: .milliseconds(delay))
                await agent.send(
                    Array(
                        #"{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":\#(slow.text)}}\#n"#
                            .utf8))
                let next = await agent.send("ping")
                #expect(try await agent.receive()["id"] == next)
            }
            await agent.send("tools/call", Self.store("t"))
            let ping = await agent.send("ping")
            #expect(try await agent.receive()["id"] == ping)
        }
    }

    @Test func `calls and notifications fail over from a frozen node, or report an unknown outcome`() async throws {
        try await RealCluster.run(nodes: 3) { real in
            try await TestUser.run { user in
                let words = [
                    MnemeProcess.executable, "mcp", "--endpoints",
                    real.client.endpoints.map(\.description).joined(separator: ","),
                ]
                let (writer, watcher) = try (user.agent(words), user.agent(words))
                try await writer.call("gc")
                await watcher.send("resources/subscribe", ["uri": "memory://namespaces/global"])
                #expect(try await watcher.receive()["result"] == [:])
                real.cluster.child(0)?.send(SIGSTOP)
                defer { real.cluster.signalAll(SIGCONT) }
                #expect(try await writer.call("store", ["content": "c", "title": "t"])["duplicate"] == nil)
                #expect(try await watcher.receive()["params"]?["uri"] == "memory://namespaces/global")
                real.cluster.signalAll(SIGSTOP)
                let error = await #expect(throws: HarnessError.self) {
                    try await user.agent(words + ["--timeout", "1"]).call("gc")
                }
                #expect(error?.description.contains("may have taken effect; repeat it with idempotency_key") == true)
            }
        }
    }
}
