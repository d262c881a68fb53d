import Client
import Foundation
import JSON

/// The result of requesting the status and the time from one endpoint.
struct NodeProbe: Sendable {
    var endpoint: Endpoint
    var status: Result<NodeReport, ClientError>
    /// A lower bound on how many seconds the node's clock is ahead of this machine's. Negative if it is behind.
    var clockLeadSeconds: Int?
    /// The result of the node's check of its embedding endpoint. Nil if it has none.
    var model: JSONValue?
    /// The bytes in the database by kind of content. Nil if the node did not report them.
    var contents: JSONValue?

    var report: NodeReport? { if case .success(let report) = status { report } else { nil } }

    /// The endpoint and the reason, if nothing responded there.
    var silence: String? {
        guard case .failure(.allEndpointsFailed(let failures, _)) = status else { return nil }
        return failures.first?.description
    }

    /// Probes all endpoints concurrently, so that their timeouts overlap. The results are in endpoint order.
    static func all(_ client: MemoryClient) async -> [NodeProbe] {
        let tasks = client.endpoints.indices.map { index in Task { await probe(index, client) } }
        var probes: [NodeProbe] = []
        for task in tasks { probes.append(await task.value) }
        return probes
    }

    private static func contents(_ index: Int, _ client: MemoryClient) async throws -> JSONValue? {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/status?contents=true")
        let reply = try await client.sendOnce(request, to: index, timeoutMilliseconds: 60_000)
        return try JSONValue.parse(reply.response.bodyBytes)["contents"]
    }

    private static func probe(_ index: Int, _ client: MemoryClient) async -> NodeProbe {
        let endpoint = client.endpoints[index]
        let timeout = client.options.attemptTimeoutMilliseconds
        do throws(ClientError) {
            let report = try await client.status(of: index, timeoutMilliseconds: timeout)
            // The further requests read the database, and would wait for it.
            if report.isStorageStalled { return NodeProbe(endpoint: endpoint, status: .success(report)) }
            let before = time(nil)
            let health = try await client.sendOnce(ClientRequest(method: "GET", target: "/api/v1/health"), to: index)
            let lead = health.response.header("date").flatMap(HTTPDate.seconds).map { there in
                // The node generated its response at some time between the two local clock readings.
                there - min(max(there, before), time(nil))
            }
            var probe = NodeProbe(endpoint: endpoint, status: .success(report), clockLeadSeconds: lead)
            if report.document["model"]?["external"]?.arrayValue?.isEmpty == false {
                let check = try await client.sendOnce(
                    ClientRequest(method: "GET", target: "/cluster/v1/model"), to: index)
                // Without a usable response, the findings come from the status.
                if check.response.status == 200 { probe.model = try? JSONValue.parse(check.response.bodyBytes) }
            }
            guard NodeChecks.needsContents(report.document["storage"]) else { return probe }
            // A large database may take too long to measure, which says nothing about the node's health.
            probe.contents = try? await contents(index, client)
            return probe
        } catch {
            return NodeProbe(endpoint: endpoint, status: .failure(error))
        }
    }
}
