import Client
import ClusterTools
import JSON
import Posix

/// Brings the cluster and one node of v0.6.3 to the same rows: first what the peer has, then what the cluster has.
///
/// A row is never sent back to where it came from. A row that one side refuses is reported once and tried again after a
/// restart.
struct PeerSync {
    struct Result: Sendable {
        var pulled = 0
        var pushed = 0
    }

    private let peer: SyncPeer
    private let options: SyncDaemon.Options
    private let client: MemoryClient
    private let ledger: SyncLedger
    private let connection: PeerLine
    /// Reports a message to the user.
    private let remark: @Sendable (String) -> Void
    private var pulls: ReadCourse
    private var pushes: ReadCourse
    private var refusedByCluster: Set<Int64> = []
    private var refusedByPeer: Set<Int64> = []

    init(
        _ peer: SyncPeer, options: SyncDaemon.Options, client: MemoryClient, ledger: SyncLedger,
        connection: PeerLine, remark: @escaping @Sendable (String) -> Void
    ) {
        self.peer = peer
        self.options = options
        self.client = client
        self.ledger = ledger
        self.connection = connection
        self.remark = remark
        pulls = ReadCourse(wholePause: options.wholePause)
        pushes = ReadCourse(wholePause: options.wholePause)
    }

    mutating func cycle() async throws(ToolError) -> Result {
        var result = Result()
        // Asked each time: another cluster may answer at these endpoints by now, and it knows nothing of these rows.
        let line = try await ledger.line(cluster: clusterID(), peer: peer)
        try await pull(line, &result)
        let earliest = await ledger.takeEarliest(line)
        do throws(ToolError) { try await push(line, earliest: earliest, &result) } catch {
            await ledger.hasNews(since: earliest, line)
            throw error
        }
        return result
    }

    private func clusterID() async throws(ToolError) -> String {
        do throws(ClientError) { return try await client.members().clusterID } catch {
            throw ToolError("the cluster: \(error)")
        }
    }

    // MARK: from the peer

    private mutating func pull(_ line: SyncLedger.Line, _ result: inout Result) async throws(ToolError) {
        var reading = pulls.begin()
        let connection = connection
        var pages = RowPages(since: reading.since, rowsWanted: options.batchSize, peer: options.agentID) {
            target async throws(ToolError) in
            try Self.document(try await connection.send("GET", target), target)
        }
        let client = client
        let delivery = RowDelivery(sender: options.agentID, rowsWanted: options.batchSize) {
            body async throws(ToolError) in try await Self.post(body, to: client)
        }
        while let rows = try await pages.next() {
            reading.saw(rows)
            let news = try await news(among: rows, of: .peer, line, without: refusedByCluster)
            if news.isEmpty { continue }
            let refused = try await delivery.deliver(news)
            for refusal in refused {
                refusedByCluster.insert(refusal.row.version)
                remark("the cluster does not take \(Self.name(refusal.row)): \(refusal.reason)")
            }
            let taken = news.filter { !refusedByCluster.contains($0.version) }
            try await ledger.wentOver(taken, of: .peer, line)
            result.pulled += taken.count
        }
        if let warning = pages.warning { remark(warning) }
        pulls.end(reading)
    }

    // MARK: to the peer

    private mutating func push(
        _ line: SyncLedger.Line, earliest: Int64, _ result: inout Result
    ) async throws(ToolError) {
        var reading = pushes.begin(earliest: earliest)
        let client = client
        var pages = RowPages(since: reading.since, rowsWanted: options.batchSize, peer: options.agentID) {
            target async throws(ToolError) in try await Self.ask(target, of: client)
        }
        let connection = connection
        let delivery = RowDelivery(sender: options.agentID, rowsWanted: options.batchSize) {
            body async throws(ToolError) in try await connection.send("POST", "/api/v1/sync/push", body: body)
        }
        while let rows = try await pages.next() {
            reading.saw(rows)
            let news = try await news(among: rows, of: .cluster, line, without: refusedByPeer)
            if news.isEmpty { continue }
            for refusal in try await delivery.deliver(news) {
                if try await PeerRename(connection: connection, delivery: delivery).carryOut(refusal.row) { continue }
                refusedByPeer.insert(refusal.row.version)
                remark("does not take \(Self.name(refusal.row)): \(refusal.reason)")
            }
            let taken = news.filter { !refusedByPeer.contains($0.version) }
            try await ledger.wentOver(taken, of: .cluster, line)
            result.pushed += taken.count
        }
        pushes.end(reading)
    }

    // MARK: both

    /// What has expired is about to be collected on its side, and would come to the other as something new.
    private func news(
        among rows: [SharedRow], of side: SyncLedger.Side, _ line: SyncLedger.Line, without refused: Set<Int64>
    ) async throws(ToolError) -> [SharedRow] {
        let now = RowTime.now()
        let living = rows.filter { !$0.isExpired(at: now) && !refused.contains($0.version) }
        return try await ledger.news(among: living, of: side, line)
    }

    private static func name(_ row: SharedRow) -> String { "'\(row.title)' (\(row.id))" }

    private static func post(_ body: [UInt8], to client: MemoryClient) async throws(ToolError) -> HTTPResponse {
        // The route does without the key, as merging a row twice changes nothing; the client wants one to try again.
        let request = ClientRequest(
            method: "POST", target: "/api/v1/sync/push", body: body, idempotencyKey: IdempotencyKey.random())
        do throws(ClientError) { return try await client.send(request).response } catch {
            throw ToolError("the cluster: \(error)")
        }
    }

    static func ask(_ target: String, of client: MemoryClient) async throws(ToolError) -> JSONValue {
        let answer: HTTPResponse
        do throws(ClientError) {
            answer = try await client.send(ClientRequest(method: "GET", target: target)).response
        } catch {
            throw ToolError("the cluster: \(error)")
        }
        do throws(ToolError) { return try document(answer, target) } catch {
            throw ToolError("the cluster \(error)")
        }
    }

    static func document(_ answer: HTTPResponse, _ target: String) throws(ToolError) -> JSONValue {
        let path = target.prefix { $0 != "?" }
        guard answer.status == 200 else {
            throw ToolError("answered \(answer.status) to GET \(path): \(answer.bodyText.prefix(300))")
        }
        do { return try JSONValue.parse(answer.bodyBytes) } catch {
            throw ToolError("answered what is no JSON to GET \(path): \(error)")
        }
    }
}
