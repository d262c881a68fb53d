import Client
import JSON
import Posix

/// Implements `mneme cluster verify`, which checks that all nodes hold the same state.
///
/// Each node keeps a digest, a running hash of everything it has applied. The digests are compared at a common log
/// index, which also works under load. If they differ, or on request, table contents are compared too, to find the
/// first differing row. The comparison only reads, and never reports nodes as equal if it could not compare them.
public struct DigestComparison: Sendable {
    /// The digests that were compared and the differences found.
    public struct Report: Sendable {
        /// The log index at which all nodes were compared.
        public var index: UInt64?
        /// Each node's digest at `index`.
        public var digests: [(endpoint: String, digest: String)] = []
        /// The number of tables whose contents were compared.
        public var tablesCompared = 0
        /// The differences found, with at most one row for each table. Empty if all nodes are equal.
        public var differences: [String] = []

        public var isEqual: Bool { differences.isEmpty }
    }

    private static let pageRows = 1_000
    private let client: MemoryClient
    private let limit: Duration

    /// - Parameter limit: How long to wait for all nodes to report a common log index.
    public init(
        _ endpoints: [Endpoint], options: ClientOptions = ClientOptions(), within limit: Duration = .seconds(30)
    ) {
        client = MemoryClient(endpoints: endpoints, options: options)
        self.limit = limit
    }

    /// Compares the nodes and reports any differences.
    /// - Parameter content: Whether to compare table contents even if the digests match. This requires a brief pause in
    ///   writes.
    public func run(content: Bool) async throws(ToolError) -> Report {
        let results = await ClusterPoller(client).poll()
        if let problem = ClusterStatusView(endpoints: client.endpoints, results: results).clusterProblem {
            return Report(differences: [problem])
        }
        try await requireAllMembers()
        var report = Report()
        let deadline = ContinuousClock.now + limit
        while report.index == nil {
            let recent = try await getFromEachNode("/cluster/v1/digests").map(Self.recent)
            if let common = Self.commonIndex(recent) {
                report.index = common
                report.digests = zip(client.endpoints, recent).map { ("\($0)", $1[common] ?? "") }
            } else if ContinuousClock.now > deadline {
                throw ToolError(
                    """
                    the nodes did not reach a common log index within \(limit); check whether a node is lagging or down
                    """
                )
            } else {
                try await pause()
            }
        }
        if let first = report.digests.first, report.digests.contains(where: { $0.digest != first.digest }) {
            report.differences.append("the digests at index \(report.index ?? 0) differ")
        }
        if content || !report.isEqual { try await compareTables(&report, until: deadline) }
        return report
    }

    /// Throws if there are fewer endpoints than members, because comparing a subset would not verify the cluster.
    private func requireAllMembers() async throws(ToolError) {
        let members: Int
        do throws(ClientError) {
            members = try await client.members().members.count
        } catch {
            throw ToolError("list the members", error)
        }
        let named = Set(client.endpoints.map(\.description)).count
        guard named >= members else {
            throw ToolError(
                """
                the cluster has \(members) members, but only \(named) endpoints were given; list all members with \
                --endpoints to compare them
                """
            )
        }
    }

    // MARK: log digests

    private static func recent(_ response: JSONValue) -> [UInt64: String] {
        var found: [UInt64: String] = [:]
        for entry in response["recent"]?.arrayValue ?? [] {
            guard let pair = entry.arrayValue, pair.count == 2, let index = pair[0].integerValue,
                let digest = pair[1].stringValue
            else { continue }
            found[UInt64(index)] = digest
        }
        return found
    }

    private static func commonIndex(_ nodes: [[UInt64: String]]) -> UInt64? {
        guard let first = nodes.first else { return nil }
        return first.keys.filter { index in nodes.allSatisfy { $0[index] != nil } }.max()
    }

    // MARK: content

    private struct Table {
        var name: String
        var rows: Int
        var digest: String
    }

    private func compareTables(
        _ report: inout Report, until deadline: ContinuousClock.Instant
    ) async throws(ToolError) {
        while true {
            let responses = try await getFromEachNode("/cluster/v1/digests?tables=true")
            let indexes = responses.map { $0["applied_index"]?.integerValue ?? -1 }
            guard Set(indexes).count == 1 else {
                guard ContinuousClock.now < deadline else {
                    throw ToolError(
                        """
                        the nodes are at different applied indexes (\(indexes)); stop all writers to compare their rows
                        """
                    )
                }
                try await pause()
                continue
            }
            let tables = responses.map(Self.tables)
            report.tablesCompared = tables.first?.count ?? 0
            for (index, table) in (tables.first ?? []).enumerated() {
                let others = tables.map { $0.indices.contains(index) ? $0[index] : nil }
                guard others.contains(where: { $0?.digest != table.digest }) else { continue }
                report.differences.append(try await firstDifference(in: table.name))
            }
            return
        }
    }

    private static func tables(_ response: JSONValue) -> [Table] {
        (response["tables"]?.arrayValue ?? []).map {
            Table(
                name: $0["table"]?.stringValue ?? "", rows: $0["rows"]?.integerValue ?? 0,
                digest: $0["digest"]?.stringValue ?? "")
        }
    }

    private func firstDifference(in table: String) async throws(ToolError) -> String {
        var offset = 0
        while true {
            let pages = try await getFromEachNode(
                "/cluster/v1/digests/\(table)?offset=\(offset)&limit=\(Self.pageRows)"
            ).map { $0["rows"]?.arrayValue ?? [] }
            let longest = pages.map(\.count).max() ?? 0
            for row in 0..<longest {
                let seen = pages.map { $0.indices.contains(row) ? $0[row] : JSONValue.null }
                guard Set(seen.map(\.text)).count > 1 else { continue }
                let keys = seen.map { $0.arrayValue?.first?.stringValue ?? "no row" }
                let words = zip(client.endpoints, keys).map { "\($0) has \($1)" }.joined(separator: ", ")
                return "table \(table) differs at row \(offset + row + 1): \(words)"
            }
            if longest < Self.pageRows { return "table \(table) differs, but its rows were the same a moment later" }
            offset += Self.pageRows
        }
    }

    // MARK: requests

    private func getFromEachNode(_ target: String) async throws(ToolError) -> [JSONValue] {
        var responses: [JSONValue] = []
        for index in client.endpoints.indices {
            do {
                let result = try await client.sendOnce(
                    ClientRequest(method: "GET", target: target), to: index, timeoutMilliseconds: 60_000)
                guard result.response.status == 200 else {
                    throw ToolError(
                        "\(client.endpoints[index]) returned \(result.response.status) for \(target): "
                            + result.response.bodyText)
                }
                responses.append(try JSONValue.parse(result.response.bodyBytes))
            } catch {
                throw ToolError("\(error)")
            }
        }
        return responses
    }

    private func pause() async throws(ToolError) {
        do { try await Task.sleep(for: .milliseconds(20)) } catch { throw ToolError("interrupted") }
    }
}
