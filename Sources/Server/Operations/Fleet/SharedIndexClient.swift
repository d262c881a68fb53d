// Lets the shared index choose the shards that a recall asks.
//
// The index only names namespaces. Their owners then judge rights, expiry and rank as always, so an index that is late
// or wrong can make a recall miss a memory, but not show one.

import JSON
import Logging
import MnemeHTTPClient
import NIOPosix
import Synchronization

/// A node's connection to `mneme-index run --listen`.
public final class SharedIndexClient: Sendable {
    /// Why the index gave no answer.
    public struct Failure: Error, Sendable {
        let text: String
        public init(_ text: String) { self.text = text }
    }
    /// Posts a question and returns the body of the answer.
    public typealias Exchange = @Sendable ([UInt8]) async throws(Failure) -> [UInt8]

    public static let keyVariable = "MNEME_INDEX_KEY"
    private static let timeoutMilliseconds: Int64 = 1_000
    /// After a failure, recalls do not wait for the index for this long.
    private static let failurePause = Duration.seconds(5)
    private static let idleConnectionsMax = 8

    /// A recall that reaches more shards than this asks the index, which chooses at most as many.
    let shardsMax: Int
    private let exchange: Exchange
    private let failedAt = Mutex<ContinuousClock.Instant?>(nil)

    public init(shardsMax: Int, exchange: @escaping Exchange) {
        self.shardsMax = shardsMax
        self.exchange = exchange
    }

    package convenience init(_ endpoint: Endpoint, key: ModelAPIKey, shardsMax: Int) {
        let idle = IdleConnections()
        self.init(shardsMax: shardsMax) { (body) throws(Failure) in
            let connection =
                idle.all.withLock { $0.popLast() }
                ?? KeptConnection(
                    to: endpoint, security: nil, responseBytesMax: 1 << 20,
                    on: MultiThreadedEventLoopGroup.singleton.any())
            let request = HTTPRequest(
                method: "POST", target: endpoint.pathPrefix + "/v1/locate", host: endpoint.hostHeader,
                headers: [("Content-Type", "application/json"), ("Authorization", key.authorization)], body: body)
            let response: HTTPResponse
            do throws(ExchangeError) {
                response = try await connection.exchange(request, timeoutMilliseconds: Self.timeoutMilliseconds)
            } catch {
                throw Failure("\(endpoint): \(error); check that `mneme-index run --listen` runs there")
            }
            let isKept = idle.all.withLock { all in
                guard all.count < Self.idleConnectionsMax else { return false }
                all.append(connection)
                return true
            }
            if !isKept { await connection.close() }
            guard response.status == 200 else {
                let remedy = response.status == 401 ? "give both sides the same \(Self.keyVariable)" : "see its log"
                throw Failure("\(endpoint) responded with \(response.status); \(remedy)")
            }
            return response.bodyBytes
        }
    }

    private final class IdleConnections: Sendable {
        let all = Mutex<[KeptConnection]>([])
    }

    /// - Returns: Nil if the index fails, or has just failed.
    fileprivate func answer(to question: JSONValue, _ options: OperationOptions) async -> JSONValue? {
        if let failed = failedAt.withLock({ $0 }), options.monotonicClock() < failed + Self.failurePause { return nil }
        do throws(Failure) {
            let body = try await exchange(question.encoded())
            // The parser's position in a response that nobody sees would not help.
            guard let answer = try? JSONValue.parse(body), answer["namespaces"]?.arrayValue != nil else {
                throw Failure("its response is not that of mneme-index; check --shared-index")
            }
            if failedAt.withLock({ $0.take() }) != nil { options.logger.info("the shared index answers again") }
            return answer
        } catch {
            guard !Task.isCancelled else { return nil }
            if failedAt.withLock({ Swift.exchange(&$0, with: options.monotonicClock()) }) == nil {
                options.logger.warning("recalls ask all shards, because the shared index failed: \(error.text)")
            }
            return nil
        }
    }
}

extension MemoryOperations {
    /// Returns the owners in which the index knows of no good match. It is empty unless the index can tell.
    func shardsToSkip(
        among owners: [String], for query: RecallQuery, _ vector: QueryVector?, _ caller: Caller
    ) async throws(OperationError) -> Set<String> {
        guard let index = options.sharedIndex, owners.count > index.shardsMax, query.mayUseSharedIndex,
            let fleet = service.fleet(), let map = fleetView.fleetMap()
        else { return [] }
        let now = now().text
        let (terms, rules) = try await read("index query", caller, isSmall: true) { (reader) throws(StoreError) in
            (reader.sharedIndexTerms(of: query, now: now), try reader.subtreeRules())
        }.value
        guard let terms else { return [] }
        // After a move, the index may still have a subtree under a shard that is no longer in reach.
        let clusters = fleet.shards.map { shard in
            (name: shard.name, identity: withUnsafeBytes(of: shard.identity.bigEndian) { hexadecimal($0) })
        }
        let question: JSONValue = [
            "clusters": .strings(clusters.map(\.identity)), "terms": .array(terms.words.map { .strings($0) }),
            "namespaces": terms.patterns.map { .strings($0) } ?? .null, "model": .nullable(vector?.model),
            "vector": vector.map { .array($0.floats.map { .double(Double($0)) }) } ?? .null,
        ]
        guard let answer = await index.answer(to: question, options) else { return [] }
        var chosen = Set<String>()
        for namespace in answer["namespaces"]?.arrayValue?.compactMap(\.stringValue) ?? []
        where chosen.count < index.shardsMax {
            chosen.insert(map.owner(of: namespace))
        }
        guard !chosen.isDisjoint(with: owners) else { return [] }
        // The index lacks the subtrees that may not be stored in its region, and the latest writes. Those of a caller
        // who names no shards are most likely on this one.
        chosen.formUnion(rules.shards(outside: answer["region"]?.stringValue, in: map))
        chosen.formUnion(query.writtenShards + [fleet.shardName])
        let searched = Set(answer["searched"]?.arrayValue?.compactMap(\.stringValue) ?? [])
        return Set(clusters.filter { searched.contains($0.identity) }.map(\.name)).intersection(owners)
            .subtracting(chosen)
    }
}
