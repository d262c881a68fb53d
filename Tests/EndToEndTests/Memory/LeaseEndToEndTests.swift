import Client
import ClusterTools
import TestSupport
import Testing

/// Leases through the Swift client, on three real nodes.
struct LeaseEndToEndTests {
    @Test func `the line survives the leader, a cancelled waiter leaves it, and a late write is refused`() async throws
    {
        try await RealCluster.run(nodes: 3) { real in
            let leader = try await real.leader()
            let all = real.client.endpoints
            let endpoints = Array(all[leader...] + all[..<leader])
            let first = try await real.client.acquireLease("team/job", ttlSeconds: 600)
            var waiters: [Task<UInt64, any Error>] = []
            for name in ["ada", "gone", "bo"] {
                let client = MemoryClient(endpoints: endpoints, options: ClientOptions(agentID: name))
                waiters.append(
                    Task {
                        try await client.withLease("team/job", waitSeconds: 600) { lease in
                            _ = try await client.store(StoreRequest(title: "job", content: name))
                            return lease.token
                        }
                    })
                try await waitUntil("\(name) waits") { try await real.client.leases().first?.waiting.last == name }
            }
            waiters[1].cancel()
            try await waitUntil("one waiter has left") { try await real.client.leases().first?.waiting.count == 2 }
            try await real.cluster.kill(leader)
            #expect(try await real.client.leases().first?.waiting == ["ada", "bo"])

            try await real.client.releaseLease(first.name, token: first.token)
            let tokens = try await [first.token, waiters[0].value, waiters[2].value]
            #expect(tokens == Set(tokens).sorted())
            let late = await #expect(throws: ClientError.self) {
                try await first.guarding { try await real.client.store(StoreRequest(title: "job", content: "late")) }
            }
            #expect(late?.description.contains("is not held") == true)
            #expect(try await real.client.list().memories.map(\.content) == ["bo"])

            await #expect(throws: LeaseLost.self) {
                try await real.client.withLease("team/job", ttlSeconds: 2) { [client = real.client] lease in
                    try await client.releaseLease(lease.name, token: lease.token)
                    try await Task.sleep(for: .seconds(600))
                }
            }
        }
    }
}
