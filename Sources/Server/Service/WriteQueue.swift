import Synchronization

/// Lets writes start in order of arrival, while the bytes of the admitted ones stay within a share.
///
/// Every read and every small write waits behind what is in the log, on all nodes at once. So larger writes wait here
/// instead, where they delay nothing else and can still be refused without effect.
///
/// The share is what the cluster completes in a second, by the time that the latest write took from admission to apply.
/// That time includes links, syncs, the writes of other nodes, and apply on the slowest working voter. An empty
/// queue starts at the smallest share, which then grows to at most twice the bytes in progress (`WriteTurn`).
///
/// A write waits after authentication and before its body is parsed. An MCP message is parsed first, to find its tool.
/// In a fleet, a write is parsed first to find its shard, and waits only there. A request of several commands waits
/// before the first.
///
/// While a voter is more than half an election timeout behind, a write keeps its room until that voter's pace
/// has reached it, or for a second. One write always fits on each node. The leader spaces those out for
/// up to 3 s, so a small request usually waits behind at most two.
public final class WriteQueue: Sendable {
    private struct Waiter {
        var ticket: UInt64
        var bytes: Int
        var timer: Task<Void, any Error>
        var continuation: CheckedContinuation<Result<WriteTurn, ServiceError>, Never>
    }

    private struct State {
        var share = WriteQueue.shares.lowerBound
        var admittedBytes = 0
        var waiters: [Waiter] = []
        var lastTicket: UInt64 = 0
        var isClosed = false

        /// One write always fits, whatever its size.
        func hasRoom(for bytes: Int) -> Bool { admittedBytes == 0 || admittedBytes + bytes <= share }
    }

    /// The lower bound lets writes share a slow sync. The upper one limits the backlog when a link slows down.
    private static let shares = (256 << 10)...(4 << 20)
    private static let refusalInterval = Duration.seconds(1)
    public static let timeoutError = ServiceError.overloaded(
        reason: "other large writes are still being applied, and nothing was written; retry, or send fewer at once")

    private static let closedError = ServiceError.unavailable(
        reason: "this node is stopping, and nothing was written; try another node")

    private let state = Mutex(State())

    public init() {}

    public var waitingCount: Int { state.withLock { $0.waiters.count } }

    /// Waits for a write's turn, which the caller must end.
    /// - Parameter refusal: Returns a reason to give up. It is called every second during a wait, and after it.
    public func enter(
        bytes: Int, until deadline: ContinuousClock.Instant,
        unless refusal: @escaping @Sendable () -> ServiceError? = { nil }
    ) async throws(ServiceError) -> WriteTurn {
        var hasWaited = false
        let result: Result<WriteTurn, ServiceError> = await withCheckedContinuation { continuation in
            let immediate = state.withLock { state -> Result<WriteTurn, ServiceError>? in
                if state.waiters.isEmpty, state.hasRoom(for: bytes) { return .success(admit(bytes, &state)) }
                if state.isClosed { return .failure(Self.closedError) }
                guard ContinuousClock.now < deadline else { return .failure(Self.timeoutError) }
                state.lastTicket += 1
                let timer = startTimer(for: state.lastTicket, until: deadline, refusal)
                state.waiters.append(
                    Waiter(ticket: state.lastTicket, bytes: bytes, timer: timer, continuation: continuation))
                hasWaited = true
                return nil
            }
            if let immediate { continuation.resume(returning: immediate) }
        }
        let turn = try result.get()
        guard hasWaited, let error = refusal() else { return turn }
        turn.end()
        throw error
    }

    /// Refuses the writes that wait, now and later. Their clients would otherwise get no answer from a node that stops.
    public func close() {
        let waiters = state.withLock { state in
            state.isClosed = true
            return exchange(&state.waiters, with: [])
        }
        for waiter in waiters { Self.resume(waiter, with: .failure(Self.closedError)) }
    }

    /// Takes room without waiting, for a write that is already in the log.
    func occupy(bytes: Int) -> WriteTurn { state.withLock { admit(bytes, &$0) } }

    /// - Parameter bytesPerSecond: The speed that the write measured, or nil if it never reached the log.
    func leave(bytes: Int, bytesPerSecond: Int?) {
        let admitted = state.withLock { state in
            state.admittedBytes -= bytes
            state.share = min(max(bytesPerSecond ?? state.share, Self.shares.lowerBound), Self.shares.upperBound)
            var admitted: [(Waiter, WriteTurn)] = []
            while let next = state.waiters.first, state.hasRoom(for: next.bytes) {
                admitted.append((state.waiters.removeFirst(), admit(next.bytes, &state)))
            }
            // The next writes may find other conditions, and nothing measures those meanwhile.
            if state.admittedBytes == 0 { state.share = Self.shares.lowerBound }
            return admitted
        }
        for (waiter, turn) in admitted { Self.resume(waiter, with: .success(turn)) }
    }

    private func admit(_ bytes: Int, _ state: inout State) -> WriteTurn {
        state.admittedBytes += bytes
        return WriteTurn(queue: self, bytes: bytes, backlogBytes: state.admittedBytes)
    }

    private func startTimer(
        for ticket: UInt64, until deadline: ContinuousClock.Instant, _ refusal: @escaping @Sendable () -> ServiceError?
    ) -> Task<Void, any Error> {
        Task {
            while true {
                try await Task.sleep(until: min(deadline, .now + Self.refusalInterval))
                guard let error = ContinuousClock.now < deadline ? refusal() : Self.timeoutError else { continue }
                return refuse(ticket, with: error)
            }
        }
    }

    private func refuse(_ ticket: UInt64, with error: ServiceError) {
        let waiter = state.withLock { state -> Waiter? in
            guard let position = state.waiters.firstIndex(where: { $0.ticket == ticket }) else { return nil }
            return state.waiters.remove(at: position)
        }
        if let waiter { Self.resume(waiter, with: .failure(error)) }
        // Smaller writes behind it may fit.
        leave(bytes: 0, bytesPerSecond: nil)
    }

    private static func resume(_ waiter: Waiter, with result: Result<WriteTurn, ServiceError>) {
        waiter.timer.cancel()
        waiter.continuation.resume(returning: result)
    }
}
