// Compares the retention of a move's source with that of its target.

/// A limit on which the two parties of a move differ.
private struct LimitDifference {
    let move: LocalMove
    let name: String
    let source: Int64
    let target: Int64

    var text: String {
        "the retention limit \(name) is \(source) on '\(move.source)' and \(target) on '\(move.target)'"
    }
}

/// A field of the response of `GET /api/v2/retention`.
private struct RetentionField: Decodable {
    let limit: Int64?

    init(from decoder: any Decoder) throws {
        do { limit = try Int64(from: decoder) } catch DecodingError.typeMismatch { limit = nil }
    }
}

extension FleetCoordinator {
    private static let limitsMilliseconds = 2_000

    /// On the source, names the limits under which the target would drop history that the subtree has now.
    func retentionProblems(of move: LocalMove) async throws(OperationError) -> [String] {
        let lower = try await limitDifferences(of: move).filter { $0.target < $0.source }
        guard !lower.isEmpty else { return [] }
        let needed = try await operations.readMove(.fleet) {
            [now = operations.now().nanoseconds] reader throws(StoreError) in
            try reader.limitsNeeded(by: move.subtree, atNanoseconds: now)
        }
        return lower.filter { needed[$0.name] ?? 0 > $0.target }
            .map { "\($0.text), so the subtree would lose history; make them equal with `mneme retention`" }
    }

    /// Names the limits that change for the subtree.
    func retentionWarnings(of move: LocalMove) async -> [String] {
        do {
            return try await limitDifferences(of: move).map { "\($0.text); `mneme retention` sets it on all shards" }
        } catch {
            return ["the retention of the two shards was not compared: \(error.moveDelay)"]
        }
    }

    private func limitDifferences(of move: LocalMove) async throws(OperationError) -> [LimitDifference] {
        let source = try await limits(of: move.source)
        let target = try await limits(of: move.target)
        return source.keys.sorted().compactMap { name in
            guard let own = source[name], let other = target[name], own != other else { return nil }
            return LimitDifference(move: move, name: name, source: own, target: other)
        }
    }

    private func limits(of shard: String) async throws(OperationError) -> [String: Int64] {
        guard shard != fleetView.shardName else {
            return try await operations.readMove(.fleet) { reader throws(StoreError) in
                var limits = try reader.limitsCommand()
                limits.historyBytes = try reader.retention().textBytes
                return limits.values
            }
        }
        var request = ShardRequest(
            method: "GET", target: "/api/v2/retention", headers: [], body: [], isRepeatable: true)
        request.timeoutMilliseconds = Self.limitsMilliseconds
        let response = try await operations.send(request, to: shard, at: nil, as: .fleet)
        guard response.status == 200 else { throw response.failure(of: "shard '\(shard)'") }
        return try Wire.decode([String: RetentionField].self, from: response.body).compactMapValues(\.limit)
    }
}
