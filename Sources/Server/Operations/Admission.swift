import Synchronization

/// The admission of a write that runs before its turn, because it may be for another shard.
final class DeferredAdmission: Sendable {
    fileprivate enum State { case pending, admitted, refused }

    fileprivate let size: WriteSize
    fileprivate let state = Mutex(State.pending)

    fileprivate init(_ size: WriteSize) { self.size = size }

    /// Returns the turn for the write's first command, and nil for later ones. It throws instead of waiting.
    func takeTurn(from service: any MemoryService) async throws(ServiceError) -> WriteTurn? {
        switch state.withLock({ $0 }) {
        case .admitted: return nil
        case .refused: throw WriteQueue.timeoutError
        case .pending:
            state.withLock { $0 = .refused }
            let turn = try await service.admit(size, until: .now, for: nil)
            state.withLock { $0 = .admitted }
            return turn
        }
    }
}

/// The wait of a larger write for its turn.
extension MemoryOperations {
    /// Runs a write in its turn. It is parsed and given its time after any wait, so that it holds only its body meanwhile,
    /// and its TTL counts from its turn.
    public func withTurn<Value>(
        for size: WriteSize, _ caller: Caller, _ write: (Caller) async throws -> Value
    ) async throws -> Value {
        // Only running a write tells its shard, and no shard's queue may delay the writes of another. So in a fleet it
        // runs at once, and is abandoned if its first command finds no room.
        if fleetView.isInFleet {
            let admission = DeferredAdmission(size)
            var early = caller
            early.deferredAdmission = admission
            do { return try await write(early) } catch {
                guard admission.state.withLock({ $0 == .refused }) else { throw error }
            }
        }
        let admitted = try await admit(size, caller)
        defer { admitted.turn?.end() }
        return try await write(admitted)
    }

    /// Waits until a write may start.
    /// - Returns: The caller with its `turn`, which must be ended after the write.
    func admit(_ size: WriteSize, _ caller: Caller) async throws(OperationError) -> Caller {
        // A write must not wait for room that it occupies itself.
        caller.turn?.end()
        // A client may not retry, so a write waits long before it is refused. A shard that forwards a
        // request gives up sooner.
        let totalMax = (caller.isForwarded ? 2 : 6) * options.writeTimeoutMilliseconds
        let total = caller.milliseconds(atMost: min(totalMax, caller.waitMillisecondsMax))
        // A write that entered the log with little time left would end with an unknown outcome.
        let wait = total - stepMilliseconds(caller) / 2
        let start = ContinuousClock.now
        var admitted = caller
        admitted.deferredAdmission = nil
        do {
            admitted.turn = try await service.admit(size, until: start + .milliseconds(wait), for: caller.client)
        } catch {
            throw failure(error, during: "write")
        }
        if caller.waitMillisecondsMax != .max {
            admitted.waitMillisecondsMax -= min(wait, Int((ContinuousClock.now - start) / .milliseconds(1)))
        }
        return admitted
    }
}
