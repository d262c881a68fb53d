import Client
import ClusterTools
import JSON
import Posix

/// Implements `mneme sync`, which synchronizes a cluster with a v0.6.3 database file in one direction or both.
///
/// All of the cluster's rows are fetched before the file is changed. The file receives the cluster's state from before
/// the pull, so that its own rows are never written back into it.
public struct FileSync: Sendable {
    /// `pull` copies from the file to the cluster, `push` from the cluster to the file, and `merge` does both.
    public enum Direction: String, Sendable {
        case pull
        case push
        case merge

        public init(parsing text: String) throws(ToolError) {
            guard let direction = Direction(rawValue: text) else {
                throw ToolError("invalid direction: \(text) (use pull, push, merge)")
            }
            self = direction
        }
    }
    private static let rowsMax = 200

    private let client: MemoryClient
    /// The agent that pulled rows are attributed to. If nil, they keep their authors.
    private let agentID: String?

    /// Creates a sync against the cluster at `endpoints`.
    /// - Parameter agentID: The agent that rows from the file are attributed to. If nil, they keep their authors.
    public init(endpoints: [Endpoint], options: ClientOptions, agentID: String?) {
        var options = options
        // The whole export arrives in one response.
        options.limits.responseBytesMax = 1 << 30
        client = MemoryClient(endpoints: endpoints, options: options)
        self.agentID = agentID
    }

    /// Synchronizes with the database file at `path`. A dry run only counts the differences.
    public func run(
        path: String, _ direction: Direction, isDryRun: Bool
    ) async throws(ToolError) -> FileSyncReport {
        let database = try LegacyDatabase(path: path, isWritable: direction != .pull && !isDryRun)
        let rows = try await export(into: database)
        if isDryRun {
            let (pull, push) = try database.compare()
            return FileSyncReport(
                direction: direction,
                outcome: .wouldDo(
                    pull: direction == .push ? nil : pull, push: direction == .pull ? nil : push))
        }
        let (pulled, refused) = direction == .push ? (0, []) : try await pull(path, direction, database)
        if direction != .pull { try database.write(onlyNewer: direction == .merge) }
        return FileSyncReport(direction: direction, outcome: .done(pulled: pulled, pushed: rows), refused: refused)
    }

    // MARK: From the cluster

    private func export(into database: LegacyDatabase) async throws(ToolError) -> Int {
        let document = try await fetch("/api/v1/export?records=false")
        let rows = (document["memories"]?.arrayValue ?? []).compactMap(SyncRow.init)
        try database.add(rows)
        let links = (document["links"]?.arrayValue ?? []).compactMap(\.objectValue)
        // An export does not include the validity periods of links, so read them from the timeline.
        var timeline: [[String]: JSONObject] = [:]
        for source in Set(links.compactMap { $0["source_id"]?.stringValue }) {
            let id = QueryString.percentEncoded(source)
            let events = try await fetch("/api/v1/kg/timeline?limit=1000&source_id=\(id)")["events"]?.arrayValue ?? []
            for event in events.compactMap(\.objectValue) { timeline[Self.linkKey(event, source: source)] = event }
        }
        try database.add(
            links: links.map { link in
                var link = link
                let event = timeline[Self.linkKey(link, source: link["source_id"]?.stringValue ?? "")]
                for key in ["valid_from", "valid_until", "observed_by"] { link[key] = event?[key] }
                return link
            })
        return rows.count
    }

    private static func linkKey(_ link: JSONObject, source: String) -> [String] {
        [source, link["target_id"]?.stringValue ?? "", link["relation"]?.stringValue ?? ""]
    }

    private func fetch(_ target: String) async throws(ToolError) -> JSONValue {
        try await PeerSync.fetch(target, of: client)
    }

    // MARK: To the cluster

    /// - Returns: The number of the file's rows that the cluster accepted, and a description of each rejected row.
    private func pull(
        _ path: String, _ direction: Direction, _ database: LegacyDatabase
    ) async throws(ToolError) -> (taken: Int, refused: [String]) {
        let source = try DatabaseImportSource(path: path)
        // A pull overwrites the cluster's rows. A merge uses the sync route, which compares timestamps and respects
        // deletions.
        let target = direction == .pull ? "/cluster/v1/import?on_conflict=replace" : "/api/v1/sync/push"
        let delivery = RowDelivery(sender: agentID ?? "mneme-sync", batchSize: Self.rowsMax) {
            body async throws(ToolError) in try await post(target, body)
        }
        let now = RowTime.now()
        var count = 0
        var refused: [String] = []
        while true {
            let page = try source.next(.memories, limit: Self.rowsMax)
            if page.isEmpty { break }
            let rows = page.compactMap(SyncRow.init).filter { !$0.isExpired(at: now) }
            let rejected = try await delivery.deliver(rows.map { row in agentID.map { row.restamped(by: $0) } ?? row })
            count += rows.count - rejected.count
            refused += rejected.map { refusal in
                let title = refusal.row.fields["title"]?.stringValue ?? ""
                return "'\(title)' (\(refusal.row.fields["id"]?.stringValue ?? "no id")): \(refusal.reason)"
            }
        }
        try await pullLinks(source, clusterIDs: try database.clusterIDs())
        return (count, refused)
    }

    private func pullLinks(
        _ source: DatabaseImportSource, clusterIDs: [[UInt8]: String]
    ) async throws(ToolError) {
        while true {
            let page = try source.next(.links, limit: Self.rowsMax)
            if page.isEmpty { return }
            let links = page.compactMap(\.objectValue).map { link -> JSONValue in
                var link = link
                for key in ["source_id", "target_id"] {
                    guard let id = link[key]?.stringValue, let known = clusterIDs[Array(id.utf8)] else { continue }
                    link[key] = .string(known)
                }
                return .object(link)
            }
            let body = JSONValue.object(JSONObject([("links", .array(links))])).encoded()
            let response = try await post("/cluster/v1/import", body)
            guard response.status == 200 else {
                throw ToolError(
                    """
                    the cluster returned status \(response.status) when importing links: \
                    \(response.bodyText.prefix(300))
                    """
                )
            }
        }
    }

    private func post(_ target: String, _ body: [UInt8]) async throws(ToolError) -> HTTPResponse {
        // Use a new idempotency key each time, because rows that an earlier run imported may have to be imported again.
        let request = ClientRequest(
            method: "POST", target: target, body: body, idempotencyKey: IdempotencyKey.random())
        do throws(ClientError) { return try await client.send(request).response } catch {
            throw ToolError("the cluster: \(error)")
        }
    }
}
