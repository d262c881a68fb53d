// A watch in a fleet. It follows the change stream of each shard that owns a watched namespace, and its position is one
// position for each of them.
//
// A stream stops at the `Handover` of a watched subtree. It goes on only when every other stream has reached its end or
// a handover that is not earlier. The changes of a namespace therefore keep their order across any number of moves.

import Retry

/// The next changes in one shard's stream.
struct ChangesCall: ShardCall {
    enum Start: Codable {
        case now
        case after(WatchPosition)
        /// After the shard has taken the subtree of this move.
        case arrival(move: UInt64)
    }

    static let name = "changes"
    static let waitMax = Duration.seconds(5)
    var pattern: String?
    var start: Start
    /// Whether to wait for a change, for at most `waitMax`.
    var waits = false

    var timeoutMilliseconds: Int? { waits ? 15_000 : nil }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> ShardChanges {
        var position: WatchPosition?
        switch start {
        case .now: break
        case .after(let last): position = last
        case .arrival(let move): position = try await operations.position(ofMove: move, caller)
        }
        let watch = try await operations.watch(pattern, after: position?.description, caller)
        guard case .after = start else { return ShardChanges(position: watch.position) }
        return try await watch.changes(waitingUntil: waits ? .now + Self.waitMax : .now)
    }
}

/// One page of a shard's stream, as far as one watch sees it.
struct ShardChanges: Codable, Sendable {
    var changes: [Change] = []
    /// The position after the page.
    var position: WatchPosition
    /// The handover that follows the page, and its change number.
    var handover: Handover?
    var handoverNumber: Int64 = 0
    /// Whether the page reaches the end of the stream.
    var isComplete = false
    /// Whether the page is complete, and the shard owns no watched namespace any more.
    var isLast = false
}

/// An open watch over the shards of a fleet.
public actor FleetWatch {
    /// Each shard adds 32 characters to a position.
    static let shardsMax = 64
    private typealias Reply = ShardPart<Result<ShardChanges, OperationError>>

    private let operations: MemoryOperations
    private let pattern: String?
    private let caller: Caller
    private var streams: [String: ShardChanges] = [:]
    /// The present owners that the starting position lacks. A handover must lead to each.
    private var awaited = Set<String>()
    private var isCatchingUp = true
    private var unsent: [(position: String, change: Change)] = []
    private var lastProgress = ContinuousClock.now
    /// The waiting call to each shard, and the position from which it reads.
    private var polls: [String: (start: WatchPosition, task: Task<Void, Never>)] = [:]
    /// The replies to those calls. A nil ends a wait for them.
    private let inbox = AsyncStream.makeStream(of: Reply?.self)

    /// The position at which the watch was opened.
    public private(set) var start = ""
    private var position: String { streams.sorted { $0.key < $1.key }.map(\.value.position.description).joined() }
    private var firstHandover: Handover? { streams.values.compactMap(\.handover).min { $0.move < $1.move } }

    /// Opens a watch with the arguments of `MemoryOperations.watch`.
    public init(
        _ operations: MemoryOperations, _ pattern: String?, after: String?, _ caller: Caller
    ) async throws(OperationError) {
        self.operations = operations
        self.pattern = pattern
        var caller = caller
        caller.routing.acceptsPartial = false
        caller.routing.missingShards = nil
        self.caller = caller
        let reach = ShardReach(try operations.watchedNamespaces(pattern ?? Grant.everywhere, caller))
        try Self.check(shardCount: operations.fleetView.owners(within: reach, caller)?.count ?? 0)
        let requested = try after.map(WatchPosition.list(parsing:))
        let owners = try await operations.gather(ChangesCall(pattern: pattern, start: .now), within: reach, caller)
        if let requested {
            try resume(from: requested, owners: owners)
        } else {
            for owner in owners { streams[owner.shard] = owner.reply }
        }
        start = position
        // A client resumes after an error in a stream, so a lasting one must also refuse the next request.
        while isCatchingUp, unsent.isEmpty { try await catchUp() }
    }

    deinit { for poll in polls.values { poll.task.cancel() } }

    private func resume(from positions: [WatchPosition], owners: [ShardPart<ShardChanges>]) throws(OperationError) {
        try Self.check(shardCount: positions.count)
        for position in positions {
            let shard =
                owners.first { $0.reply.position.cluster == position.cluster }?.shard
                ?? operations.service.fleet()?.shards.first { $0.identity == position.cluster }?.name
            guard let shard else {
                throw .lostPosition(
                    "this position is from another fleet, or from before one of its shards was restored or removed")
            }
            streams[shard] = ShardChanges(position: position)
        }
        awaited = Set(owners.map(\.shard)).subtracting(streams.keys)
    }

    private static func check(shardCount: Int) throws(OperationError) {
        guard shardCount > shardsMax else { return }
        throw .invalid("a watch follows at most \(shardsMax) shards, not \(shardCount); watch a narrower namespace")
    }

    /// Waits for the next events and returns them encoded, as `Watch.next` does.
    public func next(isStopping: @Sendable () -> Bool, encode: Watch.Encoder) async throws(OperationError) -> [UInt8] {
        if unsent.isEmpty { if isCatchingUp { try await catchUp() } else { try await receive() } }
        try operations.authenticator.reauthenticate(caller)
        var bytes = unsent.flatMap { encode($0.position, $0.change) }
        unsent = []
        if bytes.isEmpty, isStopping() { throw .unavailable("this node is stopping") }
        if lastProgress + operations.options.watchProgressInterval <= .now {
            lastProgress = .now
            bytes += encode(position, nil)
        }
        caller.ticket?.spend(bytes: bytes.count)
        return bytes
    }

    /// Reads a page of every stream, and passes the first handover if they all have reached it.
    private func catchUp() async throws(OperationError) {
        let handover = firstHandover
        let calls = streams.mapValues { ChangesCall(pattern: pattern, start: .after($0.position)) }
        var pages: [(shard: String, page: ShardChanges)] = []
        for reply in await operations.askEach(calls, as: { [caller] _ in caller }) {
            pages.append((reply.shard, try Self.page(of: reply)))
        }
        let isComplete = pages.allSatisfy(\.page.isComplete)
        if isComplete, let shard = awaited.min() {
            throw .lostPosition("this position does not cover the shard '\(shard)', which owns watched namespaces")
        }
        for (shard, page) in pages { accept(page, from: shard) }
        isCatchingUp = !isComplete
        // Only reads that began after the handover was seen are sure to include all that preceded it.
        guard unsent.isEmpty, let handover, handover == firstHandover,
            streams.values.allSatisfy({ $0.isComplete || $0.handover != nil })
        else { return }
        try await pass(handover)
    }

    private func pass(_ handover: Handover) async throws(OperationError) {
        if streams[handover.target]?.handover != handover {
            let call = ChangesCall(pattern: pattern, start: .arrival(move: handover.move))
            let arrival = try Self.page(of: await operations.part(of: handover.target, call, as: caller))
            if let followed = streams[handover.target] {
                // That stream will now show the handover itself, after its earlier changes.
                if followed.position.number < arrival.position.number { return }
            } else {
                try Self.check(shardCount: streams.count + 1)
                streams[handover.target] = arrival
                awaited.remove(handover.target)
            }
        }
        for (shard, stream) in streams where stream.handover == handover {
            streams[shard] = ShardChanges(
                position: WatchPosition(cluster: stream.position.cluster, number: stream.handoverNumber))
        }
    }

    /// Keeps a call waiting at every shard, and takes the next reply if one comes soon.
    private func receive() async throws(OperationError) {
        let operations = operations
        let caller = caller
        let replies = inbox.continuation
        for (shard, stream) in streams where polls[shard] == nil {
            let call = ChangesCall(pattern: pattern, start: .after(stream.position), waits: true)
            let task = Task { _ = replies.yield(await operations.part(of: shard, call, as: caller)) }
            polls[shard] = (stream.position, task)
        }
        let timer = Task {
            try await Task.sleep(for: .milliseconds(500))
            replies.yield(nil)
        }
        defer { timer.cancel() }
        for await reply in inbox.stream {
            // Catching up may have passed the position from which the call has read.
            guard let reply, let poll = polls.removeValue(forKey: reply.shard),
                poll.start == streams[reply.shard]?.position
            else { return }
            accept(try Self.page(of: reply), from: reply.shard)
            isCatchingUp = firstHandover != nil
            return
        }
    }

    private func accept(_ page: ShardChanges, from shard: String) {
        for change in page.changes {
            streams[shard]?.position.number = change.number
            unsent.append((position, change))
        }
        var stream = page
        stream.changes = []
        streams[shard] = page.isLast && streams.count > 1 ? nil : stream
    }

    private static func page(of reply: Reply) throws(OperationError) -> ShardChanges {
        do { return try reply.reply.get() } catch {
            guard let reason = error.unavailability else { throw error }
            throw .unavailable("the watch needs the shard \(reply.shard) (\(reason)); resume from the last position")
        }
    }
}

extension MemoryOperations {
    /// Waits until this shard has taken the subtree of a move, and returns the position of that moment.
    fileprivate func position(ofMove move: UInt64, _ caller: Caller) async throws(OperationError) -> WatchPosition {
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: options.readTimeoutMilliseconds))
        let cluster = try await waitForWatchedCluster(caller)
        repeat {
            let found = try await query("watch", caller) { (reader, _) throws(StoreError) in
                (number: try reader.changeNumber(ofMove: move), epoch: reader.fleet?.epoch ?? 0)
            }.value
            if let number = found.number { return WatchPosition(cluster: cluster, number: number) }
            if found.epoch >= move { throw .positionTooOld }
            guard await Task.pause(for: .milliseconds(50)) else { break }
        } while ContinuousClock.now < deadline
        throw OperationError(.moving)
    }
}
