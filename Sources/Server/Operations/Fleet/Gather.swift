// Reads that span the shards of a fleet.
//
// Each shard reads its part from one linearizable snapshot, and only if its epoch in that snapshot is the one in the
// asking node's map. The parts of one answer therefore divide the namespaces as that map does, even during a move.

import Retry
import Synchronization

/// Collects the shards that the reads of one request had to leave out.
public final class MissingShards: Sendable {
    private let shards = Mutex(Set<String>())

    /// Ordered by name.
    public var names: [String] { shards.withLock { $0.sorted() } }

    fileprivate func add(_ names: [String]) { shards.withLock { $0.formUnion(names) } }
}

extension MemoryOperations {
    /// Clients give an attempt 10 s, and must learn before then which shard is silent.
    private static let partMillisecondsMax = 8_000
    /// The wait for a shard outside `requiredReach`. It covers an election, or the embedding of recent writes.
    private static let optionalPartMillisecondsMax = 3_000

    /// Reads `locally` if this shard alone can serve the read: outside a fleet, as the only owner, or for its own part.
    /// Otherwise, or if a move interrupts that, reads `acrossShards`.
    /// - Throws: `.elsewhere` if another shard is the only owner, so that the whole request is forwarded.
    func read<Value>(
        within reach: @autoclosure () -> ShardReach, _ caller: Caller,
        locally: (Caller) async throws(OperationError) -> Value, acrossShards: () async throws(OperationError) -> Value
    ) async throws(OperationError) -> Value {
        guard let own = service.fleet()?.shardName, caller.routing.expectedEpoch == nil, let map = fleetView.fleetMap()
        else {
            return try await locally(caller)
        }
        try caller.authorize(.read)
        let owners = caller.owners(within: reach(), in: map)
        if let other = owners.first(where: { $0 != own }) {
            if owners.count == 1, !caller.isForwarded, !caller.routing.acceptsPartial { throw .elsewhere(other) }
            return try await acrossShards()
        }
        do { return try await locally(caller.expecting(epoch: map.epoch(of: own))) } catch {
            guard case .moving = error.reason else { throw error }
            return try await acrossShards()
        }
    }

    /// Asks every shard that owns what the caller may read within the reach.
    func gather<Call: ShardCall>(
        _ call: Call, within reach: ShardReach, _ caller: Caller
    ) async throws(OperationError) -> [ShardPart<Call.Reply>] {
        try await gather(within: reach, caller) { _ in call }
    }

    /// - Parameter call: Returns the call for a shard, or nil to leave that shard out.
    func gather<Call: ShardCall>(
        within reach: ShardReach, _ caller: Caller, call: (String) -> Call?
    ) async throws(OperationError) -> [ShardPart<Call.Reply>] {
        try await gatherUntyped(within: reach, caller, call: call).map { $0.typed() }
    }

    /// Makes the calls that `plan` returns for each shard, and starts again if a shard has another epoch than the map.
    /// - Returns: The replies to the last plan, ordered by shard. Missing ones are noted in `missingShards`.
    /// - Throws: An error that names the missing shards, unless the caller accepts a partial answer.
    func gather<Call: ShardCall>(
        _ caller: Caller, plan: (FleetMap) throws(OperationError) -> [String: Call]
    ) async throws(OperationError) -> [ShardPart<Call.Reply>] {
        try await gatherUntyped(caller) { (map) throws(OperationError) in try plan(map) }.map { $0.typed() }
    }

    private func gatherUntyped(
        within reach: ShardReach, _ caller: Caller, call: (String) -> (any ShardCall)?
    ) async throws(OperationError) -> [ShardPart<Untyped>] {
        try await gatherUntyped(caller) { map in
            caller.owners(within: reach, in: map).reduce(into: [:]) { $0[$1] = call($1) }
        }
    }

    private func gatherUntyped(
        _ caller: Caller, plan: (FleetMap) throws(OperationError) -> [String: any ShardCall]
    ) async throws(OperationError) -> [ShardPart<Untyped>] {
        try caller.authorize(.read)
        let wait = caller.milliseconds(atMost: min(options.readTimeoutMilliseconds, caller.waitMillisecondsMax))
        let deadline = ContinuousClock.now + .milliseconds(wait)
        var backoff = Backoff(milliseconds: 5...200)
        var isFirstRound = true
        while true {
            guard let map = fleetView.fleetMap() else { throw .unavailable("this cluster is not part of a fleet") }
            var parts: [ShardPart<Untyped>] = []
            var missing: [(shard: String, reason: String)] = []
            var isMoving = false
            let required = caller.requiredShards(in: map)
            // Asking a shard that the answer already lacks would double the wait.
            let absent = caller.routing.missingShards?.names.filter { caller.canDoWithout($0, required) } ?? []
            let calls = try plan(map).filter { !absent.contains($0.key) }
            let replies = await askUntyped(each: calls, as: { Self.caller(caller, ofPartOn: $0, map, required) })
            for part in replies {
                switch part.reply {
                case .success(let reply): parts.append(ShardPart(shard: part.shard, reply: reply))
                case .failure(let error):
                    guard let reason = error.unavailability else { throw error }
                    if case .moving = error.reason { isMoving = true }
                    missing.append((part.shard, reason))
                }
            }
            // The key may have been revoked here while the other shards were reading.
            try authenticator.reauthenticate(caller)
            if missing.isEmpty { return parts }
            // A shard that was asked by an outdated map may no longer be needed, even if it has used up the time.
            let hasNewerMap = fleetView.fleetMap()?.version != map.version
            let pause = backoff.next()
            let hasTime = ContinuousClock.now + pause < deadline || (hasNewerMap && isFirstRound)
            isFirstRound = false
            if isMoving || hasNewerMap, hasTime, !Task.isCancelled {
                // A cancelled task only skips the pause.
                if !hasNewerMap { try? await Task.sleep(for: pause) }
                continue
            }
            let needed = missing.filter { !caller.canDoWithout($0.shard, required) }
            guard needed.isEmpty else { throw .incomplete(needed, offersPartial: caller.routing.missingShards != nil) }
            caller.routing.missingShards?.add(missing.map(\.shard))
            return parts
        }
    }

    private static func caller(
        _ caller: Caller, ofPartOn shard: String, _ map: FleetMap, _ required: Set<String>?
    ) -> Caller {
        var asking = caller.expecting(epoch: map.epoch(of: shard))
        asking.routing.skipsDownShards = caller.canDoWithout(shard, required)
        let limit =
            asking.routing.skipsDownShards && !caller.routing.acceptsPartial
            ? optionalPartMillisecondsMax : partMillisecondsMax
        asking.waitMillisecondsMax = min(caller.waitMillisecondsMax, limit)
        return asking
    }

    /// Combines the values of the parts. The stamp has this shard's index, the greatest age, and every position.
    func merge<Part, Value>(_ parts: [ShardPart<Stamped<Part>>], _ combine: ([Part]) -> Value) -> Stamped<Value> {
        let own = service.fleet()?.shardName
        let stamps = parts.compactMap(\.reply.stamp)
        var stamp = StateStamp(appliedIndex: parts.first { $0.shard == own }?.reply.stamp?.appliedIndex ?? 0)
        stamp.isStale = stamps.contains(where: \.isStale)
        let ages = stamps.compactMap(\.ageMilliseconds)
        let positions = stamps.compactMap(\.position)
        if ages.count == parts.count { stamp.ageMilliseconds = ages.max() }
        if positions.count == parts.count, positions.count <= FleetWatch.shardsMax { stamp.shardPositions = positions }
        return Stamped(value: combine(parts.map(\.reply.value)), stamp: stamp)
    }
}

extension Caller {
    /// Applies the option `partial` of a read whose answer can name missing shards.
    /// - Parameter partial: True lets the read do without any shard, and false without none. With nil, it may do without
    ///   those that only hold what its namespace inherits.
    public mutating func allowMissingShards(partial: Bool?) {
        routing.acceptsPartial = partial == true
        routing.missingShards = partial == false ? nil : MissingShards()
    }

    func owners(within reach: ShardReach, in map: FleetMap) -> [String] {
        routing.confinedShard.map { [$0] } ?? reach.limited(to: readableNamespaces).owners(in: map)
    }

    /// The namespaces in which the key was granted a role, without the inbox that every key has. Nil stands for all.
    func granted(_ role: Access) -> NamespaceSet? { permit.flatMap { NamespaceSet(role, by: $0.key.grants) } }

    /// Lets a read do without the shards that it reaches only through the ancestors of its namespace, `global` or the
    /// key's inbox. Those are usually on the root, without which every other shard must still serve its namespaces.
    func requiring(_ namespace: String?, orBelow: Bool) -> Caller {
        var caller = self
        caller.routing.requiredReach =
            namespace == nil ? ShardReach(granted(.read)) : ShardReach(namespace, orBelow: orBelow)
        return caller
    }

    /// The owners of `requiredReach`, or nil if a read needs every shard that it asks.
    fileprivate func requiredShards(in map: FleetMap) -> Set<String>? {
        guard let shards = routing.requiredReach.map({ owners(within: $0, in: map) }), !shards.isEmpty else {
            return nil
        }
        return Set(shards)
    }

    fileprivate func canDoWithout(_ shard: String, _ required: Set<String>?) -> Bool {
        routing.missingShards != nil && (routing.acceptsPartial || required?.contains(shard) == false)
    }

    fileprivate func expecting(epoch: UInt64) -> Caller {
        var caller = self
        caller.routing.expectedEpoch = epoch
        return caller
    }
}

extension OperationError {
    /// Why a shard cannot answer at present, or nil if the error lies in the request.
    var unavailability: String? {
        switch reason {
        case .moving, .elsewhere: "a subtree is still being handed over"
        case .service(.unavailable(let text)), .service(.overloaded(let text)), .service(.outcomeUnknown(let text)):
            text
        case .service(.tooStale): "the state may be older than the request allows"
        case .service(.storage): "a store cannot be read"
        default: nil
        }
    }

    fileprivate static func incomplete(
        _ missing: [(shard: String, reason: String)], offersPartial: Bool
    ) -> OperationError {
        // What follows the last semicolon is a remedy, and this message has its own.
        let causes = missing.prefix(3).map { $0.reason[..<($0.reason.lastIndex(of: ";") ?? $0.reason.endIndex)] }
        let remedy =
            offersPartial ? "set partial=true to accept an answer from the other shards" : "check 'mneme fleet status'"
        return .unavailable(
            "the answer needs \(missing.count == 1 ? "the shard" : "the shards") "
                + "\(missing.map(\.shard).joined(separator: ", ")) (\(causes.joined(separator: "; "))); "
                + "try again, or \(remedy)")
    }
}
