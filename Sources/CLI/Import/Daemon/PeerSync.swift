import Client
import ClusterTools
import JSON
import Posix

/// Synchronizes the cluster with one v0.6.3 node. Each cycle first pulls the peer's rows and then pushes the cluster's.
///
/// A row is never sent back to the side that it came from. A row that one side rejects is reported once, and retried
/// after the daemon restarts.
struct PeerSync {
    struct Result: Sendable {
        var pulled = 0
        var pushed = 0
    }

    private let peer: SyncPeer
    private let options: SyncDaemon.Options
    private let client: MemoryClient
    private let ledger: SyncLedger
    private let connection: SyncPeerConnection
    /// Reports a message to the user.
    private let report: @Sendable (String) -> Void
    private var pullCursor: SyncCursor
    private var pushCursor: SyncCursor
    private var refusedByCluster: Set<Int64> = []
    private var refusedByPeer: Set<Int64> = []

    init(
        _ peer: SyncPeer, options: SyncDaemon.Options, client: MemoryClient, ledger: SyncLedger,
        connection: SyncPeerConnection, report: @escaping @Sendable (String) -> Void
    ) {
        self.peer = peer
        self.options = options
        self.client = client
        self.ledger = ledger
        self.connection = connection
        self.report = report
        pullCursor = SyncCursor(fullPassInterval: options.fullPassInterval)
        pushCursor = SyncCursor(fullPassInterval: options.fullPassInterval)
    }

    mutating func cycle() async throws(ToolError) -> Result {
        var result = Result()
        // Fetch the id in every cycle, because another cluster that lacks these rows may have taken over the endpoints.
        let pair = try await ledger.pair(cluster: clusterID(), peer: peer)
        try await pull(pair, &result)
        let earliest = await ledger.takeEarliest(pair)
        do throws(ToolError) { try await push(pair, earliest: earliest, &result) } catch {
            await ledger.markUnpushed(since: earliest, pair)
            throw error
        }
        return result
    }

    /// Only a Mneme store knows `after_id`, and repeats it. The question needs no permission but that to sync.
    func isPeerMneme() async throws(ToolError) -> Bool {
        let target = "/api/v1/sync/since?limit=1&since=9999-01-01T00:00:00Z&after_id="
        return try Self.document(try await connection.send("GET", target), target)["after_id"] != nil
    }

    private func clusterID() async throws(ToolError) -> String {
        do throws(ClientError) { return try await client.members().clusterID } catch {
            throw ToolError("the cluster: \(error)")
        }
    }

    // MARK: Pull

    private mutating func pull(_ pair: SyncLedger.Pair, _ result: inout Result) async throws(ToolError) {
        var pass = pullCursor.begin()
        let connection = connection
        var pages = RowPageReader(since: pass.since, pageSize: options.batchSize, peer: options.agentID) {
            target async throws(ToolError) in
            try Self.document(try await connection.send("GET", target), target)
        }
        let client = client
        let delivery = RowDelivery(sender: options.agentID, batchSize: options.batchSize) {
            body async throws(ToolError) in try await Self.post(body, to: client)
        }
        while let rows = try await pages.next() {
            pass.observe(rows)
            let news = try await unsyncedRows(among: rows, of: .peer, pair, without: refusedByCluster)
            if news.isEmpty { continue }
            let refused = try await delivery.deliver(news)
            for refusal in refused {
                refusedByCluster.insert(refusal.row.version)
                report("the cluster rejected \(Self.name(refusal.row)): \(refusal.reason)")
            }
            let accepted = news.filter { !refusedByCluster.contains($0.version) }
            try await ledger.recordDelivered(accepted, of: .peer, pair)
            result.pulled += accepted.count
        }
        if let warning = pages.warning { report(warning) }
        pullCursor.end(pass)
    }

    // MARK: Push

    private mutating func push(
        _ pair: SyncLedger.Pair, earliest: Int64, _ result: inout Result
    ) async throws(ToolError) {
        var pass = pushCursor.begin(earliest: earliest)
        let client = client
        var pages = RowPageReader(since: pass.since, pageSize: options.batchSize, peer: options.agentID) {
            target async throws(ToolError) in try await Self.fetch(target, of: client)
        }
        let connection = connection
        let delivery = RowDelivery(sender: options.agentID, batchSize: options.batchSize) {
            body async throws(ToolError) in try await connection.send("POST", "/api/v1/sync/push", body: body)
        }
        while let rows = try await pages.next() {
            pass.observe(rows)
            let news = try await unsyncedRows(among: rows, of: .cluster, pair, without: refusedByPeer)
            if news.isEmpty { continue }
            for refusal in try await delivery.deliver(news) {
                if try await PeerRename(connection: connection, delivery: delivery).perform(refusal.row) { continue }
                refusedByPeer.insert(refusal.row.version)
                report("rejected \(Self.name(refusal.row)): \(refusal.reason)")
            }
            let accepted = news.filter { !refusedByPeer.contains($0.version) }
            try await ledger.recordDelivered(accepted, of: .cluster, pair)
            result.pushed += accepted.count
        }
        pushCursor.end(pass)
    }

    // MARK: Helpers

    /// Returns the rows that the other side needs. Expired rows are skipped, because their own side is about to remove
    /// them and the other side would treat them as new.
    private func unsyncedRows(
        among rows: [SyncRow], of side: SyncLedger.Side, _ pair: SyncLedger.Pair, without refused: Set<Int64>
    ) async throws(ToolError) -> [SyncRow] {
        let now = RowTime.now()
        let live = rows.filter { !$0.isExpired(at: now) && !refused.contains($0.version) }
        return try await ledger.unsyncedRows(among: live, of: side, pair)
    }

    private static func name(_ row: SyncRow) -> String { "'\(row.title)' (\(row.id))" }

    private static func post(_ body: [UInt8], to client: MemoryClient) async throws(ToolError) -> HTTPResponse {
        // The route needs no idempotency key, since merging a row twice changes nothing, but the client requires one to
        // retry.
        let request = ClientRequest(
            method: "POST", target: "/api/v1/sync/push", body: body, idempotencyKey: IdempotencyKey.random())
        do throws(ClientError) { return try await client.send(request).response } catch {
            throw ToolError("the cluster: \(error)")
        }
    }

    static func fetch(_ target: String, of client: MemoryClient) async throws(ToolError) -> JSONValue {
        let response: HTTPResponse
        do throws(ClientError) {
            response = try await client.send(ClientRequest(method: "GET", target: target)).response
        } catch {
            throw ToolError("the cluster: \(error)")
        }
        do throws(ToolError) { return try document(response, target) } catch {
            throw ToolError("the cluster \(error)")
        }
    }

    static func document(_ response: HTTPResponse, _ target: String) throws(ToolError) -> JSONValue {
        let path = target.prefix { $0 != "?" }
        guard response.status == 200 else {
            throw ToolError("returned status \(response.status) for GET \(path): \(response.bodyText.prefix(300))")
        }
        do { return try JSONValue.parse(response.bodyBytes) } catch {
            throw ToolError("returned invalid JSON for GET \(path): \(error)")
        }
    }
}
