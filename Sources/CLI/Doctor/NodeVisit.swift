import Client
import Foundation

/// What came of asking one endpoint for its status.
struct NodeVisit: Sendable {
    var endpoint: Endpoint
    var status: Result<NodeReport, ClientError>
    /// How many seconds its clock is ahead of this machine's at least; negative when it is behind.
    var clockLeadSeconds: Int?

    var report: NodeReport? { if case .success(let report) = status { report } else { nil } }

    /// All endpoints at once, so that silent ones cost their time only once. The order stays.
    static func all(_ client: MemoryClient) async -> [NodeVisit] {
        let tasks = client.endpoints.indices.map { place in Task { await visit(place, client) } }
        var visits: [NodeVisit] = []
        for task in tasks { visits.append(await task.value) }
        return visits
    }

    private static func visit(_ place: Int, _ client: MemoryClient) async -> NodeVisit {
        let endpoint = client.endpoints[place]
        let timeout = client.options.attemptTimeoutMilliseconds
        do throws(ClientError) {
            let report = try await client.status(of: place, timeoutMilliseconds: timeout)
            let before = time(nil)
            let health = try await client.sendOnce(ClientRequest(method: "GET", target: "/api/v1/health"), to: place)
            let lead = health.response.header("date").flatMap(seconds).map { there in
                // The answer was made at some time between the two readings.
                there - min(max(there, before), time(nil))
            }
            return NodeVisit(endpoint: endpoint, status: .success(report), clockLeadSeconds: lead)
        } catch {
            return NodeVisit(endpoint: endpoint, status: .failure(error))
        }
    }

    /// Reads a date such as `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110 §5.6.7).
    static func seconds(_ date: String) -> Int? {
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let words = date.split { $0 == " " || $0 == ":" }
        let numbers = words.compactMap { UInt16($0).map(Int32.init) }
        guard words.count == 8, numbers.count == 5, let month = months.firstIndex(of: String(words[2])) else {
            return nil
        }
        var parts = tm()
        (parts.tm_mday, parts.tm_mon, parts.tm_year) = (numbers[0], Int32(month), numbers[1] - 1_900)
        (parts.tm_hour, parts.tm_min, parts.tm_sec) = (numbers[2], numbers[3], numbers[4])
        return timegm(&parts)
    }
}
