import Client
import ClusterTools
import Posix

/// Watches a running cluster get its identity, which happens when its last node returns with the new build.
///
/// The drill's other clients retry, which would hide a refusal. These requests are sent once, and each has to succeed.
struct IdentityWatch: Sendable {
    private static let limit = Duration.seconds(60)
    private static let target = "/cluster/v1/registers/identity-watch"

    let stage: ChangeStage
    /// The place of the node that returns.
    let returning: Int

    private var write: ClientRequest {
        ClientRequest(
            method: "PUT", target: Self.target, body: Array("1".utf8), idempotencyKey: IdempotencyKey.random())
    }

    /// Waits until the others have got over the stop of the node, which may have led.
    func prepare() async throws(ToolError) {
        for place in stage.nodes.current {
            try await stage.call("write without the last node") { () throws(ClientError) in
                _ = try await stage.client.send(write, first: place)
            }
        }
    }

    /// Returns when all nodes tell the same identity.
    func run() async throws(ToolError) {
        let deadline = ContinuousClock.now + Self.limit
        while true {
            var identities: Set<String?> = []
            for place in stage.nodes.current + [returning] { identities.insert(await identity(at: place)) }
            for place in stage.nodes.current {
                try await require(write, at: place)
                try await require(ClientRequest(method: "GET", target: Self.target), at: place)
            }
            if identities.count == 1, !identities.contains(nil) { return }
            if let death = stage.cluster.deaths().first { throw ToolError(death) }
            guard ContinuousClock.now < deadline, !Task.isCancelled else {
                throw ToolError("the nodes have no common identity: \(identities.map { $0 ?? "none" }.sorted())")
            }
        }
    }

    private func identity(at place: Int) async -> String? {
        // A node that is still starting is asked again.
        guard let members = try? await stage.client.members(first: place) else { return nil }
        return members.nodeID == stage.id(place) ? members.identity : nil
    }

    private func require(_ request: ClientRequest, at place: Int) async throws(ToolError) {
        let doing = "\(request.method) at node \(stage.id(place)) while the cluster gets its identity"
        try await stage.call(doing) { () throws(ClientError) in
            let answer = try await stage.client.sendOnce(request, to: place)
            guard answer.response.status != 200 else { return }
            throw .refused(endpoint: answer.endpoint, status: answer.response.status, message: answer.response.bodyText)
        }
    }
}
