import Client
import ClusterTools
import Posix

/// Checks that requests keep succeeding while a running cluster is assigned its identity, the random number that
/// distinguishes it from other clusters of the same name. That happens when the last node of a rolling upgrade restarts
/// with the new build.
///
/// The drill's other clients retry, which would hide a rejected request. These requests are sent only once, and each
/// must succeed.
struct IdentityMonitor: Sendable {
    private static let limit = Duration.seconds(60)
    private static let target = "/cluster/v1/registers/identity-watch"

    let context: ChangeDrillContext
    /// The index in `ClusterLayout.members` of the node that is restarting.
    let returning: Int

    private var write: ClientRequest {
        ClientRequest(
            method: "PUT", target: Self.target, body: Array("1".utf8), idempotencyKey: IdempotencyKey.random())
    }

    /// Waits until the other nodes accept writes again, because the stopped node may have been the leader.
    func prepare() async throws(ToolError) {
        for index in context.nodes.current {
            try await context.call("write without the last node") { () throws(ClientError) in
                _ = try await context.client.send(write, first: index)
            }
        }
    }

    /// Sends a write and a read through each of the other nodes until all nodes report the same identity.
    func run() async throws(ToolError) {
        let deadline = ContinuousClock.now + Self.limit
        while true {
            var identities: Set<String?> = []
            for index in context.nodes.current + [returning] { identities.insert(await identity(at: index)) }
            for index in context.nodes.current {
                try await require(write, at: index)
                try await require(ClientRequest(method: "GET", target: Self.target), at: index)
            }
            if identities.count == 1, !identities.contains(nil) { return }
            if let death = context.cluster.unexpectedExits().first { throw ToolError(death) }
            guard ContinuousClock.now < deadline, !Task.isCancelled else {
                throw ToolError("the nodes have no common identity: \(identities.map { $0 ?? "none" }.sorted())")
            }
        }
    }

    private func identity(at index: Int) async -> String? {
        // A node that is still starting may fail the request; the caller's loop tries again.
        guard let members = try? await context.client.members(first: index) else { return nil }
        return members.nodeID == context.id(index) ? members.identity : nil
    }

    private func require(_ request: ClientRequest, at index: Int) async throws(ToolError) {
        let doing = "\(request.method) at node \(context.id(index)) while the cluster gets its identity"
        try await context.call(doing) { () throws(ClientError) in
            let result = try await context.client.sendOnce(request, to: index)
            guard result.response.status != 200 else { return }
            throw .refused(endpoint: result.endpoint, status: result.response.status, message: result.response.bodyText)
        }
    }
}
