import Client
import ClusterTools
import JSON
import Posix

/// `mneme sync`: brings a cluster and a database file of v0.6.3 to the same rows, one way or both.
///
/// Everything that the file needs is fetched before the file is changed. It receives what the cluster had at the start,
/// so that its own rows are never written back into it.
public struct FileSync: Sendable {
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
    /// Answers for the rows that come in; nil leaves their authors as they are.
    private let agentID: String?

    /// - Parameter agentID: stamped on what comes out of the file; nil trusts the file.
    public init(endpoints: [Endpoint], options: ClientOptions, agentID: String?) {
        var options = options
        // An export is one answer.
        options.limits.responseBytesMax = 1 << 30
        client = MemoryClient(endpoints: endpoints, options: options)
        self.agentID = agentID
    }

    public func run(
        path: String, _ direction: Direction, isDryRun: Bool
    ) async throws(ToolError) -> FileSyncReport {
        let database = try FormerDatabase(path: path, isWritten: direction != .pull && !isDryRun)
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

    // MARK: out of the cluster

    private func export(into database: FormerDatabase) async throws(ToolError) -> Int {
        let document = try await ask("/api/v1/export")
        let rows = (document["memories"]?.arrayValue ?? []).compactMap(SharedRow.init)
        try database.add(rows)
        let links = (document["links"]?.arrayValue ?? []).compactMap(\.objectValue)
        // An export does not say which links have ended; their timeline does.
        var ends: [[String]: JSONObject] = [:]
        for source in Set(links.compactMap { $0["source_id"]?.stringValue }) {
            let id = QueryString.percentEncoded(source)
            let events = try await ask("/api/v1/kg/timeline?limit=1000&source_id=\(id)")["events"]?.arrayValue ?? []
            for event in events.compactMap(\.objectValue) { ends[Self.name(event, source: source)] = event }
        }
        try database.add(
            links: links.map { link in
                var link = link
                let event = ends[Self.name(link, source: link["source_id"]?.stringValue ?? "")]
                for key in ["valid_from", "valid_until", "observed_by"] { link[key] = event?[key] }
                return link
            })
        return rows.count
    }

    private static func name(_ link: JSONObject, source: String) -> [String] {
        [source, link["target_id"]?.stringValue ?? "", link["relation"]?.stringValue ?? ""]
    }

    private func ask(_ target: String) async throws(ToolError) -> JSONValue {
        try await PeerSync.ask(target, of: client)
    }

    // MARK: into the cluster

    /// - Returns: how many rows of the file were taken, and which were not.
    private func pull(
        _ path: String, _ direction: Direction, _ database: FormerDatabase
    ) async throws(ToolError) -> (taken: Int, refused: [String]) {
        let source = try DatabaseImportSource(path: path)
        // A pull takes the file's rows, whatever is here; a push merges by time and knows what was deleted.
        let target = direction == .pull ? "/cluster/v1/import?on_conflict=replace" : "/api/v1/sync/push"
        let delivery = RowDelivery(sender: agentID ?? "mneme-sync", rowsWanted: Self.rowsMax) {
            body async throws(ToolError) in try await post(target, body)
        }
        let now = RowTime.now()
        var count = 0
        var refused: [String] = []
        while true {
            let page = try source.next(.memories, limit: Self.rowsMax)
            if page.isEmpty { break }
            let rows = page.compactMap(SharedRow.init).filter { !$0.isExpired(at: now) }
            let left = try await delivery.deliver(rows.map { row in agentID.map { row.restamped(by: $0) } ?? row })
            count += rows.count - left.count
            refused += left.map { refusal in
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
            let answer = try await post("/cluster/v1/import", body)
            guard answer.status == 200 else {
                throw ToolError("the cluster answered \(answer.status) to links: \(answer.bodyText.prefix(300))")
            }
        }
    }

    private func post(_ target: String, _ body: [UInt8]) async throws(ToolError) -> HTTPResponse {
        // A key of its own each time: what was taken once may have to be taken again.
        let request = ClientRequest(
            method: "POST", target: target, body: body, idempotencyKey: IdempotencyKey.random())
        do throws(ClientError) { return try await client.send(request).response } catch {
            throw ToolError("the cluster: \(error)")
        }
    }
}
