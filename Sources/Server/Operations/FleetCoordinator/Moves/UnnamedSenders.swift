// A node of version 0.2.0 does not name its cluster, so only the listed root can tell whether its moves are the fleet's.

/// The response of `GET /fleet/v1/moves/{number}`, which every release answers.
private struct ReportedMove: Decodable, Equatable {
    var pattern: String
    var buckets: String?
    var from: String
    var to: String
    var state: String
}

extension FleetCoordinator {
    /// Only a root that has replaced another gives out such versions, because it begins at the time in microseconds.
    private static let replacedRootVersionMin: UInt64 = 1 << 40

    /// Throws if a request without a sender would make this shard join a move of a former root.
    public func checkUnnamedSender(of envelope: ShardEnvelope, path: String, body: [UInt8]) async throws(OperationError)
    {
        guard envelope.sender == nil, path == ShardCalls.pathPrefix + MoveCommandCall.name,
            let fleet = service.fleet(), fleet.settingsVersion >= Self.replacedRootVersionMin
        else { return }
        let call = try Wire.decode(MoveCommandCall.self, from: body)
        // The call itself reports a command that cannot be decoded.
        let command = try? CommandCodec.decode(call.command.bytes).command
        guard case .fleet(.moveStep(let step))? = command, case .join(let move, _) = step.step else { return }
        var request = ShardRequest(
            method: "GET", target: "/fleet/v1/moves/\(move.number)", headers: [], body: [], isRepeatable: true)
        request.timeoutMilliseconds = Self.describeMilliseconds
        let response = try await operations.send(request, to: fleet.map.root, at: nil, as: .fleet)
        guard [200, 404].contains(response.status) else { throw response.failure(of: "the root") }
        let expected = ReportedMove(
            pattern: move.subtree.prefix + "/**",
            buckets: move.subtree.buckets.map { "\($0.lowerBound)-\($0.upperBound)" },
            from: move.source, to: move.target, state: "running")
        guard response.status == 200, try Wire.decode(ReportedMove.self, from: response.body) == expected else {
            throw OperationError(.conflict("the fleet's root does not run this move; stop the former root"))
        }
    }
}
