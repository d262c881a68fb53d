// Serving a client's request in a fleet: here, on its owner, or after a wait for a move.

import Retry

/// The result of routing a request.
public enum Routed<Value> {
    case here(Value)
    /// The response of the owner, or this node's refusal of a request that was forwarded to it.
    case response(ShardResponse)
}

/// The body of a 421.
private struct Misdirection: Codable {
    /// The refusing shard's map, if it is newer than the sender's.
    var map: FleetMap?
}

extension MemoryOperations {
    /// Runs a request on this node, and forwards it if its operation finds that another shard must serve it.
    /// - Parameters:
    ///   - isRead: Whether running the request twice is harmless.
    ///   - request: The bytes to forward.
    ///   - here: Serves the request. It runs again whenever a move got in its way.
    public func route<Value>(
        _ caller: Caller, isRead: Bool, request: () -> ShardRequest, here: (Caller) async throws -> Value
    ) async throws -> Routed<Value> {
        var caller = caller
        var deadline = ContinuousClock.now + .milliseconds(stepMilliseconds(caller))
        var backoff = Backoff(milliseconds: 5...200)
        while true {
            let version = fleetView.fleetMap()?.version
            var attempt = caller
            attempt.routing.routedEpoch = service.fleet()?.epoch
            attempt.routing.isRouted = true
            do {
                try fleetView.requireConfinedShard(caller)
                let result = try await run(attempt, request, here)
                if !isRead || !fleetView.hasMoved(during: attempt) { return result }
            } catch let error as OperationError where error.needsRouting {
                if let wait = error.leaseWait {
                    caller.routing.leaseWait = wait
                    attempt.routing.leaseWait = wait
                    deadline = wait.deadline + .milliseconds(stepMilliseconds(caller))
                }
                if let response = try await redirect(after: error, attempt, request) { return .response(response) }
            } catch let error as OperationError where error.mayBeRetry {
                // Under a newer map, another shard may keep the outcome of an earlier attempt.
                guard fleetView.fleetMap()?.version != version || fleetView.hasMoved(during: attempt) else {
                    throw error
                }
            } catch {
                guard isRead, fleetView.hasMoved(during: attempt) else { throw error }
            }
            guard ContinuousClock.now < deadline, caller.client?.hasLeft != true, caller.client?.isEnding != true
            else { throw OperationError(.moving) }
            guard fleetView.fleetMap()?.version == version else { continue }
            do { try await Task.sleep(for: backoff.next()) } catch { throw OperationError(.moving) }
        }
    }

    /// Serves a request here. A write that spans shards may be the retry of one from before a move. The shard that
    /// keeps its outcome then proposes it, because apply looks for an outcome before it checks ownership.
    private func run<Value>(
        _ caller: Caller, _ request: () -> ShardRequest, _ here: (Caller) async throws -> Value
    ) async throws -> Routed<Value> {
        // The outcome may have moved since the sender found it here.
        if caller.routing.hasKeptOutcome, caller.routing.senderMapVersion ?? 0 < caller.routing.routedEpoch ?? 0 {
            throw OperationError(.moving)
        }
        do { return .here(try await here(caller)) } catch let error as OperationError {
            guard let write = error.possibleRetry, let keeper = try await shardWithOutcome(of: write, caller)
            else { throw error }
            var retry = caller
            retry.routing.hasKeptOutcome = true
            if keeper == fleetView.shardName { return .here(try await here(retry)) }
            var forwarded = request()
            forwarded.timeoutMilliseconds = 2 * stepMilliseconds(caller)
            forwarded.isPrompt = true
            guard caller.routing.confinedShard == nil, var response = try await forward(forwarded, to: keeper, retry)
            else { throw error }
            // The node that sent the request here accepts only an answer in this shard's name.
            if caller.isForwarded { response.headers.removeAll { $0.name == ShardEnvelope.shardHeader } }
            return .response(response)
        }
    }

    /// The longest that one step of a request waits for a cluster.
    func stepMilliseconds(_ caller: Caller) -> Int {
        caller.milliseconds(atMost: min(options.writeTimeoutMilliseconds, caller.waitMillisecondsMax))
    }

    /// How long a read waits for a shard whose nodes are all down: as long as one cluster waits for a leader.
    private func downMillisecondsMax(_ caller: Caller) -> Int {
        let wait = min(options.readTimeoutMilliseconds, stepMilliseconds(caller))
        // A node without a leader counts as down, but still answers a stale read.
        return caller.routing.skipsDownShards ? min(wait, caller.consistency.isStale ? 500 : 0) : wait
    }

    /// Returns the response to a request that this shard does not serve now, or nil if it should run again.
    private func redirect(
        after error: OperationError, _ caller: Caller, _ request: () -> ShardRequest
    ) async throws(OperationError) -> ShardResponse? {
        var owner: String?
        if case .elsewhere(let shard) = error.reason, shard != fleetView.shardName { owner = shard }
        if let owner, let confined = caller.routing.confinedShard, confined != owner {
            // This node may not have applied the move that made its shard the owner.
            try await barrier(.linearizable, caller)
            if fleetView.hasMoved(during: caller) { return nil }
            throw OperationError(
                .conflict(
                    "shard '\(owner)' serves this request, but X-Mneme-Shard confines it to '\(confined)', so nothing "
                        + "was written; send it without that header"))
        }
        if caller.isForwarded {
            return ShardResponse(
                status: ShardResponse.misdirected, headers: [("content-type", "application/json")],
                body: try Wire.encode(Misdirection(map: fleetView.map(newerThanThatOf: caller))))
        }
        guard let owner else { return nil }
        var forwarded = request()
        // The owner may wait once for a read barrier and once for its log.
        forwarded.timeoutMilliseconds = 2 * stepMilliseconds(caller) + 1_000 * (1 + (error.ownerSeconds ?? 0))
        forwarded.isPrompt = true
        return try await forward(forwarded, to: owner, caller)
    }

    private func forward(
        _ request: ShardRequest, to shard: String, _ caller: Caller
    ) async throws(OperationError) -> ShardResponse? {
        let start = ContinuousClock.now
        var result = FleetRouter.Result.failed
        defer { fleetView.router.count(result, to: shard, time: .now - start) }
        let response = try await send(request, to: shard, at: nil, as: caller)
        guard response.header(ShardEnvelope.shardHeader) == shard else {
            let text = "something other than shard '\(shard)' answered at its address (\(response.errorText))"
            throw request.isRepeatable ? .unavailable(text) : OperationError(.service(.outcomeUnknown(reason: text)))
        }
        result = response.status == ShardResponse.misdirected ? .misdirected : .answered
        if result == .answered { return response }
        if let map = try Wire.decode(Misdirection.self, from: response.body).map { fleetView.learn(map) }
        return nil
    }

    /// Sends a request to a shard in the caller's name.
    /// - Parameter shard: Nil if any shard may answer.
    func send(
        _ request: ShardRequest, to shard: String?, at given: [String]?, as caller: Caller
    ) async throws(OperationError) -> ShardResponse {
        guard let fleet = service.fleet() else {
            throw .unavailable("this cluster is not in a fleet; 'mneme fleet add' makes it a shard of one")
        }
        let name = shard.map { "shard '\($0)'" } ?? "a node of the fleet"
        guard let addresses = given ?? shard.flatMap(fleet.shard(named:)).map(options.shardAddresses.addresses) else {
            throw .unavailable("this node has not received the addresses of \(name) from the root yet; try again")
        }
        var request = try sealed(request, for: shard, as: caller, fleet)
        request.client = caller.client
        if request.isPrompt { request.downMillisecondsMax = downMillisecondsMax(caller) }
        let response = try await transmit(request, to: name, at: addresses.filter { $0 != Shard.unknownAddress })
        try fleetView.checkAcceptance(response, fleet)
        return response
    }

    func transmit(
        _ request: ShardRequest, to name: String, at addresses: [String]
    ) async throws(OperationError) -> ShardResponse {
        guard let transport = options.fleetTransport else { throw .unavailable("this node cannot reach \(name)") }
        do { return try await transport.send(request, to: name, at: addresses) } catch {
            switch error {
            case .broken(let cause) where !request.isRepeatable:
                throw OperationError(.service(.outcomeUnknown(reason: "\(name) did not answer (\(cause))")))
            case .broken(let cause), .notSent(let cause):
                throw .unavailable("\(name) cannot be reached (\(cause)); try again, or check 'mneme fleet status'")
            }
        }
    }
}
