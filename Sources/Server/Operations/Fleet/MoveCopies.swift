// Lets an erasure wait for the copies that moves have left on other shards.
//
// A move that begins after an erasure cannot copy its text. A node therefore notes which move its shard was in when it
// was first asked, and ignores later ones. Otherwise a series of moves would keep the erasure from ever completing.

import Synchronization

/// What a node has found out about the erasures of other clusters. Forgetting it only makes an erasure wait longer.
final class AwaitedCopies: Sendable {
    fileprivate struct Wait {
        var erasure: UInt64
        var move: UInt64?
        /// The scrub that follows that move, once its rows are gone.
        var scrub: UInt64?
    }

    fileprivate struct Progress {
        /// This shard has no copies from before this erasure.
        var clearThrough: UInt64 = 0
        var wait: Wait?
    }

    fileprivate let byCluster = Mutex<[UInt64: Progress]>([:])
}

/// Asks a shard whether its tables or files may still hold texts that the asking shard has erased.
struct MoveCopiesCall: ShardCall {
    static let name = "move-copies"
    var timeoutMilliseconds: Int? { 1_000 }
    /// The asking cluster and the number of its erasure.
    var cluster: UInt64
    var erasure: UInt64

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Bool {
        let known = operations.awaitedCopies
        var progress = known.byCluster.withLock { $0[cluster] } ?? .init()
        defer { known.byCluster.withLock { $0[cluster] = progress } }
        let (part, lastScrub) = try await operations.readMove(caller) { reader throws(StoreError) in
            (try reader.movePart(), try reader.lastMoveErasure())
        }
        while progress.clearThrough < erasure {
            let wait = progress.wait ?? .init(erasure: erasure, move: part?.move.number)
            progress.wait = wait
            if wait.scrub == nil, part?.holdsCopies == true, part?.move.number == wait.move { return true }
            if let scrub = wait.scrub ?? lastScrub {
                let found = try await operations.progress(through: scrub, limit: 1, caller).value.first
                // A later scrub stands in for one that the list of erasures has dropped.
                progress.wait?.scrub = found == nil ? nil : scrub
                guard found?.isComplete == true else {
                    do { try await request(scrub, on: operations) } catch {
                        operations.options.logger.debug(
                            "scrub \(scrub) may stay deferred until the next call: \(error)")
                    }
                    return true
                }
            }
            progress = .init(clearThrough: wait.erasure)
        }
        return false
    }

    /// Has the members begin a scrub that they would otherwise defer.
    private func request(_ scrub: UInt64, on operations: MemoryOperations) async throws {
        let isRequested = try await operations.read("move", .fleet) { reader throws(StoreError) in
            try reader.hasRequestedErasure(after: scrub - 1)
        }
        if isRequested.value { return }
        let command = ReportScrubCommand(node: ReportScrubCommand.waitingShard, report: ScrubReport(finished: scrub))
        let envelope = CommandEnvelope(timeNanoseconds: operations.now().nanoseconds, command: .reportScrub(command))
        _ = try await operations.service.submit(envelope, timeoutMilliseconds: 250)
    }
}

extension MemoryOperations {
    /// Returns a shard for each erasure that waits for copies from a move. Those are the first of `newestFirst`.
    ///
    /// A subtree may have passed through any shard, so all are asked once this one has taken part in a move. A removed
    /// shard is not, because the operator deletes its data.
    func shardsWithCopies(before newestFirst: [UInt64], _ caller: Caller) async throws(OperationError) -> [String] {
        guard let shardName = fleetView.shardName, let fleet = service.fleet(),
            try await read("move", caller, { reader throws(StoreError) in try reader.movePart() }).value != nil
        else { return [] }
        var pending: [String] = []
        for other in fleet.shards where other.name != shardName {
            // A binary search, because a shard that is clear for one erasure is clear for all earlier ones.
            var next = pending.count
            var firstClear = newestFirst.count
            while next < firstClear {
                let call = MoveCopiesCall(cluster: service.clusterIdentity(), erasure: newestFirst[next])
                // A silent shard may have copies, and is not asked again.
                switch try? await ask(other.name, call, as: .fleet) {
                case false?: firstClear = next
                case true?: pending += repeatElement(other.name, count: next + 1 - pending.count)
                case nil: pending += repeatElement(other.name, count: firstClear - pending.count)
                }
                next = (pending.count + firstClear) / 2
            }
        }
        return pending
    }

    func readMove<Value: Sendable>(
        _ caller: Caller, _ body: @escaping Read<Value>
    ) async throws(OperationError) -> Value {
        try await query("move", caller, needs: .admin) { reader, _ throws(StoreError) in try body(reader) }.value
    }

    func movePart(of shard: String) async throws(OperationError) -> MovePart? {
        guard let reply = try await ask(shard, MovePartCall(), as: .fleet) else { return nil }
        return try decoded { () throws(CodecError) in try MovePart(bytes: reply.bytes) }
    }
}

func decoded<Value>(_ decode: () throws(CodecError) -> Value) throws(OperationError) -> Value {
    do { return try decode() } catch {
        throw .unavailable("a message of a move could not be read (\(error)); finish upgrading the nodes of the fleet")
    }
}
