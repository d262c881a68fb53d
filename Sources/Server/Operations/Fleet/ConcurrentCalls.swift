// Calls on several shards at once.

/// One shard's reply.
struct ShardPart<Reply: Sendable>: Sendable {
    var shard: String
    var reply: Reply
}

/// One shard's reply or error. It is a struct, because an optimized build of Swift 6.3 crashed on a tuple.
typealias ShardResult<Reply: Sendable> = ShardPart<Result<Reply, OperationError>>

extension ShardPart where Reply == Untyped {
    func typed<Typed>() -> ShardPart<Typed> { .init(shard: shard, reply: reply.typed()) }
}

extension ShardPart where Reply == Result<Untyped, OperationError> {
    fileprivate func typed<Typed>() -> ShardResult<Typed> { .init(shard: shard, reply: reply.map { $0.typed() }) }
}

extension MemoryOperations {
    private static let concurrentCallsMax = 64
    private static let partsAtOnceMax = 16

    /// Makes a call on each of several shards, a bounded number at once.
    /// - Parameter isEnough: Is given each result as it arrives. If it returns true, the other calls are cancelled.
    /// - Returns: The results, ordered by shard.
    func askEach<Call: ShardCall>(
        _ calls: [String: Call], as caller: @Sendable (String) -> Caller,
        until isEnough: (ShardResult<Call.Reply>) -> Bool = { _ in false }
    ) async -> [ShardResult<Call.Reply>] {
        await askUntyped(each: calls, as: caller, until: { isEnough($0.typed()) }).map { $0.typed() }
    }

    func askUntyped(
        each calls: [String: any ShardCall], as caller: @Sendable (String) -> Caller,
        until isEnough: (ShardResult<Untyped>) -> Bool = { _ in false }
    ) async -> [ShardResult<Untyped>] {
        let requests = calls.sorted { $0.key < $1.key }.map { (shard: $0.key, call: $0.value, caller: caller($0.key)) }
        return await withTaskGroup(of: ShardResult<Untyped>.self) { group in
            var parts: [ShardResult<Untyped>] = []
            var started = 0
            while true {
                while started < min(requests.count, parts.count + Self.partsAtOnceMax) {
                    let request = requests[started]
                    group.addTask { await self.untypedPart(of: request.shard, request.call, as: request.caller) }
                    started += 1
                }
                guard let part = await group.next() else { break }
                parts.append(part)
                if isEnough(part) { break }
            }
            group.cancelAll()
            return parts.sorted { $0.shard < $1.shard }
        }
    }

    func part<Call: ShardCall>(of shard: String, _ call: Call, as caller: Caller) async -> ShardResult<Call.Reply> {
        do { return ShardPart(shard: shard, reply: .success(try await ask(shard, call, as: caller))) } catch {
            return ShardPart(shard: shard, reply: .failure(error))
        }
    }

    private func untypedPart(
        of shard: String, _ call: some ShardCall, as caller: Caller
    ) async -> ShardResult<Untyped> {
        ShardPart(shard: shard, reply: await part(of: shard, call, as: caller).reply.map { Untyped($0) })
    }

    /// Makes a call on several nodes of a shard at once, and returns the replies that arrive, named by their addresses.
    func askNodes<Call: ShardCall>(
        of shard: String, at addresses: [String], _ call: Call
    ) async -> [ShardPart<Call.Reply>] {
        await withTaskGroup(of: [ShardPart<Call.Reply>].self) { group in
            for address in addresses {
                group.addTask {
                    do throws(OperationError) {
                        return [
                            ShardPart(shard: address, reply: try await self.ask(shard, call, as: .fleet, at: [address]))
                        ]
                    } catch {
                        return []
                    }
                }
            }
            var replies: [ShardPart<Call.Reply>] = []
            for await reply in group { replies += reply }
            return replies.sorted { $0.shard < $1.shard }
        }
    }

    /// How long a change of the settings waits for the other shards.
    static let spreadMilliseconds = 3_000

    /// Makes a call on every other shard, and returns the replies that arrive in time.
    /// - Parameter call: Is given the milliseconds that are left.
    func askOthers<Call: ShardCall>(
        of fleet: FleetState, within milliseconds: Int, _ call: (Int) -> Call
    ) async -> [String: Call.Reply] {
        await collectReplies(from: fleet.otherShardNames, within: milliseconds, call)
    }

    func collectReplies<Call: ShardCall>(
        from shards: [String], within milliseconds: Int, _ call: (Int) -> Call
    ) async -> [String: Call.Reply] {
        let deadline = ContinuousClock.now + .milliseconds(milliseconds)
        return await withTaskGroup(of: ShardResult<Call.Reply>.self) { group in
            var parts: [ShardResult<Call.Reply>] = []
            for (offset, shard) in shards.enumerated() {
                if offset >= Self.concurrentCallsMax, let part = await group.next() { parts.append(part) }
                let left = Int((deadline - .now) / .milliseconds(1))
                guard left > 0 else { break }
                let call = call(left)
                group.addTask { await self.part(of: shard, call, as: .fleet) }
            }
            for await part in group { parts.append(part) }
            var replies: [String: Call.Reply] = [:]
            for part in parts { if case .success(let reply) = part.reply { replies[part.shard] = reply } }
            return replies
        }
    }
}
