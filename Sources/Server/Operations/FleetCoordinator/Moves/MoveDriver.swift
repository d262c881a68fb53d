import Logging
import Retry

/// Carries a fleet's moves forward. The leader of every shard runs one.
///
/// Each step looks at the replicated state, and does one thing for each role that the shard has in a move. Only the
/// position in a pass is kept in memory, and a new leader begins that pass again. Every command is safe when it is late
/// or repeated, so any number of drivers may run at once.
public struct MoveDriver: Sendable {
    /// What has become of the target's copy after the release. It is lost if the target has been replaced.
    private enum TargetCopy { case activating, active, lost }

    /// One walk over the subtree, which makes the target's copies equal to what it has read.
    struct Pass {
        /// The move in the phase that the source had when the pass began.
        var move: LocalMove
        var startNanoseconds: Int64
        /// How many passes this driver has completed before.
        var earlierPasses = 0
        var position = MoveBatch.Position()
        var batch: MoveBatch?
        var unsent: [MovePageCommand] = []
        /// How many pages the target has taken, if only this driver sent them.
        var pages: UInt64?
        var sentPages = 0
    }

    /// The source freezes the subtree after a pass that sent at most this many pages, or after `passesMax` passes.
    private static let sentPagesMax = 4
    private static let passesMax = 3
    /// The subtree stays frozen for at most this time, plus twice that of the pass before.
    private static let frozenNanosecondsMin: Int64 = 15_000_000_000
    /// The source aborts a move whose steps have all failed for this long, because it blocks other moves and backups.
    private static let failingSecondsMax: Int64 = 60
    /// The pause between steps doubles within this range while nothing advances.
    private static let pauses = Duration.milliseconds(2)...Duration.milliseconds(40)

    private let operations: MemoryOperations
    private let coordinator: FleetCoordinator
    private let batchItemsMax: Int
    private let pageItemsMax: Int
    private(set) var pass: Pass?
    /// Set while the source's steps fail.
    private var failing: (move: LocalMove, sinceNanoseconds: Int64)?

    /// - Parameter pageItemsMax: Lets tests make many pages and batches of few rows.
    public init(_ operations: MemoryOperations, pageItemsMax: Int = MoveBatch.itemsMax) {
        self.operations = operations
        coordinator = FleetCoordinator(operations)
        self.pageItemsMax = pageItemsMax
        batchItemsMax = 2 * pageItemsMax
    }

    /// Takes steps while this node leads, until the task is cancelled.
    public func run(isLeader: @Sendable () -> Bool) async {
        var driver = self
        var lastFailure = ""
        var pause = Duration.zero
        while !Task.isCancelled {
            if operations.service.fleet() == nil || !isLeader() {
                driver = self
                pause = .milliseconds(250)
            } else {
                switch await driver.step() {
                case .advanced:
                    pause = .zero
                    continue
                case .idle, .waiting: pause = min(max(pause * 2, Self.pauses.lowerBound), Self.pauses.upperBound)
                case .failed(let error):
                    let text = error.moveDelay
                    if text != lastFailure { operations.options.logger.notice("a move is delayed: \(text)") }
                    lastFailure = text
                    pause = .milliseconds(200)
                }
            }
            guard await Task.pause(for: pause) else { return }
        }
    }

    /// Does the next thing as a party of a move, and the next thing as the root.
    public mutating func step() async -> Progress {
        var results: [Progress] = []
        do throws(OperationError) { results.append(try await stepAsParty()) } catch { results.append(.failed(error)) }
        do throws(OperationError) { results.append(try await stepAsRoot()) } catch { results.append(.failed(error)) }
        return results.max { $0.urgency < $1.urgency } ?? .idle
    }

    private func read<Value: Sendable>(
        _ body: @escaping MemoryOperations.Read<Value>
    ) async throws(OperationError)
        -> Value
    {
        try await operations.read("move", .fleet, body).value
    }

    /// Reads what the commands of moves write. Apply commits those at once, so an idle root, which polls this way, does
    /// not force commits of other writes.
    private func readState<Value: Sendable>(
        _ body: @escaping MemoryOperations.Read<Value>
    ) async throws(OperationError) -> Value {
        try operations.fleetView.requireListed()
        var context = ReadContext(name: "move")
        context.skipsOpenTransaction = true
        context.isSmall = true
        do throws(ServiceError) { return try await operations.service.read(context, in: nil, body) } catch {
            throw operations.failure(error, during: "move")
        }
    }

    // MARK: The root

    private func stepAsRoot() async throws(OperationError) -> Progress {
        guard operations.service.fleet()?.isRoot == true else { return .idle }
        let (move, fleet) = try await readState { reader throws(StoreError) in (try reader.runningMove(), reader.fleet)
        }
        guard let plan = move?.plan, let fleet else {
            guard fleet?.shards.contains(where: \.isVacant) == true else { return .idle }
            return await coordinator.fillVacancies().value.first.map { .failed(.unavailable($0)) } ?? .waiting
        }
        if try await coordinator.endMoveOfFormerRoot(plan) { return .advanced }
        // The root owns a subtree that it has taken before the move ends, so the source can be removed by then.
        if fleet.shard(named: plan.source) == nil, plan.target == fleet.shardName, fleet.epoch == plan.number {
            return try await finish(plan, [], [])
        }
        if fleet.shard(named: plan.source)?.isVacant == true {
            try await coordinator.settleWithoutSource(plan)
            return .advanced
        }
        let source = try await operations.movePart(of: plan.source)
        guard let source, source.move.number >= plan.number else {
            // A restored root may have begun a move in its backup that the fleet has left behind.
            guard fleet.map.version < plan.number else {
                return try await finish(plan, [Move.restoreProblem(of: fleet.shardName)], [])
            }
            return try await join(plan, under: fleet.map, on: plan.source, whosePartIs: source)
        }
        guard source.move.isSame(as: plan) else {
            return try await finish(plan, [Self.numberProblem(plan, on: plan.source)], [])
        }
        if source.move.phase == .aborted { return try await finish(plan, source.problems, source.warnings) }
        guard source.move.phase == .released else { return .waiting }
        switch try await activate(plan) {
        case .activating: return .advanced
        case .active:
            // As long as the move runs, the source can get the subtree back if the target is lost.
            if source.hasWholeSubtree { return .waiting }
            do { try await coordinator.inheritDeletions(of: plan.source, under: plan.applied(to: fleet.map)) } catch {
                operations.options.logger.debug("shard '\(plan.source)' must respond when it is removed: \(error)")
            }
            return try await finish(plan, [], Move.limited(coordinator.retentionWarnings(of: plan) + source.warnings))
        case .lost:
            try await coordinator.settleWithoutTarget(plan)
            return .advanced
        }
    }

    private func finish(
        _ move: LocalMove, _ problems: [String], _ warnings: [String]
    ) async throws(OperationError) -> Progress {
        try await coordinator.finish(move, problems: problems, warnings: warnings)
        return .advanced
    }

    private func join(
        _ move: LocalMove, under map: FleetMap, on shard: String, whosePartIs earlier: MovePart?
    ) async throws(OperationError) -> Progress {
        if earlier?.yields(to: move) == false { return .waiting }
        return try await coordinator.take(.join(move, map), of: move, on: shard) ? .advanced : .waiting
    }

    /// Looks at the target of a released move, and tells it to activate its copy if it has not.
    private func activate(_ move: LocalMove) async throws(OperationError) -> TargetCopy {
        if operations.service.fleet()?.shard(named: move.target) == nil { return try await recordedCopy(of: move) }
        guard let target = try await operations.movePart(of: move.target)?.move else { return .lost }
        guard target.isSame(as: move) else {
            return target.number > move.number ? try await recordedCopy(of: move) : .lost
        }
        guard target.phase == .sealed else { return target.phase == .active ? .active : .lost }
        try await coordinator.take(.activate, of: move, on: move.target)
        return .activating
    }

    /// Asks the root about a target that has left the move, because a cluster that replaced it never had the copy.
    private func recordedCopy(of move: LocalMove) async throws(OperationError) -> TargetCopy {
        try await end(of: move) == .done ? .active : .lost
    }

    private static func numberProblem(_ move: LocalMove, on shard: String) -> String {
        "shard '\(shard)' has seen the number \(move.number) before the root was restored; start the move again"
    }

    // MARK: The source and the target

    private mutating func stepAsParty() async throws(OperationError) -> Progress {
        let latest = operations.service.fleet()
        if latest?.move != pass?.move { pass = nil }
        if latest?.hasStrayRows == true {
            if latest?.recovery.keepsStrayRows == true { return .idle }
            try await coordinator.proposeMove(.moveStep(MoveStepCommand(0, .clean)))
            return .advanced
        }
        guard latest?.move != nil else { return .idle }
        let (part, fleet) = try await readState { reader throws(StoreError) in
            (try reader.movePart(), reader.fleet)
        }
        guard let part, let fleet, !part.isFinished else { return .idle }
        let move = part.move
        switch move.phase {
        case .frozen where operations.now().nanoseconds >= part.deadlineNanoseconds:
            let subscription = try await read { reader throws(StoreError) in
                try reader.undeliveredSubscription(of: move)
            }
            let cause =
                subscription.map { "subscription \($0) did not take its waiting events; repair or delete it" }
                ?? "shard '\(move.target)' did not complete its copy; check that shard, or move the subtree by buckets"
            return try await take(.abort(["writes were paused for too long, because \(cause)"]), of: move)
        case .copying, .frozen:
            if isOverruled(move) { return try await take(.abort(["the root has ended the move"]), of: move) }
            return try await copySubtree(move, under: fleet.map)
        case .staging, .sealed: return try await followSource(of: move)
        case .released:
            return try await part.hasWholeSubtree ? followTarget(of: move, in: fleet) : take(.clean, of: move)
        case .active, .dropping: return try await take(.clean, of: move)
        case .aborted: return .idle
        }
    }

    /// Whether this node has seen a map from after the end of the move.
    private func isOverruled(_ move: LocalMove) -> Bool { operations.fleetView.fleetMap()?.version ?? 0 > move.number }

    private func end(of move: LocalMove) async throws(OperationError) -> MoveEndCall.Reply {
        try await operations.ask(operations.fleetView.requireFleet().map.root, MoveEndCall(move: move), as: .fleet)
    }

    /// Lets the source remove its rows once the target has them. It keeps them if a replacement has lost that copy.
    private func followTarget(of move: LocalMove, in fleet: FleetState) async throws(OperationError) -> Progress {
        // The root has given the subtree back, so there is nothing to remove.
        if fleet.epoch != move.number { return try await take(.clean, of: move) }
        let copy = try await activate(move)
        if copy == .activating { return .advanced }
        if copy == .lost, try await end(of: move) == .undecided { return .waiting }
        guard operations.fleetView.fleetMap()?.epoch(of: move.source) == move.number else { return .waiting }
        return try await take(copy == .active ? .clean : .keep, of: move)
    }

    /// Ends the target's part if the source will never release the move. The root answers for a source that cannot.
    private func followSource(of move: LocalMove) async throws(OperationError) -> Progress {
        var isAborted = false
        var isForgotten = false
        do {
            let source = try await operations.movePart(of: move.source)
            if let source, source.move.isSame(as: move) {
                guard source.move.phase == .aborted || source.isFinished else { return .waiting }
                isAborted = source.move.phase == .aborted && source.problems != [Move.restoreProblem(of: move.source)]
            }
            isAborted = isAborted || move.phase == .staging || source?.move.number ?? 0 > move.number
            isForgotten = true
        } catch {
            operations.options.logger.debug("the source of move \(move.number) does not answer: \(error)")
        }
        func isReleased() -> Bool {
            move.phase == .sealed && operations.fleetView.fleetMap()?.epoch(of: move.target) == move.number
        }
        let end = isAborted || isReleased() || isOverruled(move) ? .aborted : try await end(of: move)
        if isReleased() { return try await take(.activate, of: move) }
        if end == .aborted || (end == .unknown && move.phase == .staging) {
            return try await take(.abort(["shard '\(move.source)' has aborted the move"]), of: move)
        }
        // Both the source and the root were restored, so it is unknown whether the subtree was released.
        return end == .unknown && isForgotten ? try await take(.keep, of: move) : .waiting
    }

    /// Takes the source's next step towards the release. A conflict aborts the move at once, and other errors in time.
    private mutating func copySubtree(_ move: LocalMove, under map: FleetMap) async throws(OperationError) -> Progress {
        let now = operations.now().nanoseconds
        let since = failing.flatMap { $0.move == move ? $0.sinceNanoseconds : nil } ?? now
        failing = nil
        do throws(OperationError) {
            if let pass, pass.move == move { return try await advance(pass) }
            return try await beginPass(of: move, under: map)
        } catch {
            if case .conflict(let problem) = error.reason { return try await take(.abort([problem]), of: move) }
            failing = (move, since)
            guard now >= Timestamp.adding(seconds: Self.failingSecondsMax, to: since) else { throw error }
            let problem = "nothing could be copied to shard '\(move.target)' for \(Self.failingSecondsMax) s: "
            return try await take(.abort([problem + error.moveDelay]), of: move)
        }
    }

    private func take(_ step: MoveStepCommand.Step, of move: LocalMove) async throws(OperationError) -> Progress {
        try await coordinator.proposeMove(.moveStep(MoveStepCommand(move.number, step)))
        return .advanced
    }

    private func freeze(_ move: LocalMove, afterPassOf nanoseconds: Int64) async throws(OperationError) -> Progress {
        let deadline = operations.now().nanoseconds + Self.frozenNanosecondsMin + 2 * max(0, nanoseconds)
        return try await take(.freeze(deadlineNanoseconds: deadline), of: move)
    }

    /// Looks at the target, and begins a pass if that still takes pages.
    private mutating func beginPass(of move: LocalMove, under map: FleetMap) async throws(OperationError) -> Progress {
        let target = try await operations.movePart(of: move.target)
        guard let target, target.move.number >= move.number else {
            return try await join(move, under: map, on: move.target, whosePartIs: target)
        }
        guard target.move.isSame(as: move) else {
            return try await take(.abort([Self.numberProblem(move, on: move.target)]), of: move)
        }
        switch (target.move.phase, move.phase) {
        case (.staging, .frozen):
            let waiting = try await read { reader throws(StoreError) in try reader.undeliveredSubscription(of: move) }
            if waiting != nil { return .waiting }
        case (.staging, _):
            // A residency rule may have been set since the root checked the move.
            try await operations.requireResidency(on: move.target, under: move.applied(to: map))
            let problems = try await coordinator.retentionProblems(of: move)
            guard problems.isEmpty else { return try await take(.abort(problems), of: move) }
        case (.sealed, .frozen): return try await take(.release, of: move)
        case (.sealed, _), (.active, _):
            // Either this node is behind its log, or the target's copy is from before the root was restored.
            guard try await operations.movePart(of: move.source)?.move == move else { return .waiting }
            try await coordinator.take(.keep, of: move, on: move.target)
            return try await take(.abort([Self.numberProblem(move, on: move.target)]), of: move)
        default: return try await take(.abort(target.problems), of: move)
        }
        // The root has not checked a target that was silent when the move began.
        try await operations.ask(move.target, DescribeCall(), as: .fleet).requireSupported("shard '\(move.target)'")
        pass = Pass(move: move, startNanoseconds: operations.now().nanoseconds)
        return .advanced
    }

    /// Sends the next page, or else compares the batch. A batch is done when a comparison shows no difference.
    private mutating func advance(_ current: Pass) async throws(OperationError) -> Progress {
        var next = current
        let move = current.move
        if let page = next.unsent.first {
            guard try await operations.ask(move.target, MoveCommandCall(.movePage(page)), as: .fleet) else {
                return recover(next)
            }
            next.unsent.removeFirst()
            next.pages? += 1
            next.sentPages += 1
            pass = next
            return .advanced
        }
        if next.batch == nil {
            next.batch = try await read { [position = next.position, batchItemsMax] reader throws(StoreError) in
                try reader.moveBatch(of: move, from: position, itemsMax: batchItemsMax)
            }
        }
        pass = next.batch == nil ? nil : next
        guard let batch = next.batch else { return .advanced }
        guard batch.problems.isEmpty else { return try await take(.abort(batch.problems), of: move) }
        guard let differences = try await coordinator.differences(from: batch, on: move.target) else {
            pass = nil
            return .advanced
        }
        guard next.pages ?? differences.pages == differences.pages else { return recover(next) }
        next.pages = differences.pages
        next.unsent = batch.pages(for: differences, itemsMax: pageItemsMax)
        if next.unsent.isEmpty {
            guard let position = batch.next else {
                return try await end(next, with: batch, afterPages: differences.pages)
            }
            next.position = position
            next.batch = nil
        }
        pass = next
        return .advanced
    }

    /// Continues after the target has taken a page that this driver did not count, which may have undone its work. Only
    /// the pass over the frozen subtree is a proof, so only that one has to begin again.
    private mutating func recover(_ current: Pass) -> Progress {
        pass = current.move.phase == .frozen ? nil : current
        pass?.batch = nil
        pass?.unsent = []
        pass?.pages = nil
        return .advanced
    }

    private mutating func end(
        _ done: Pass, with batch: MoveBatch, afterPages pages: UInt64
    ) async throws(OperationError) -> Progress {
        let move = done.move
        let now = operations.now().nanoseconds
        if move.phase == .frozen {
            _ = try await operations.ask(
                move.target, MoveCommandCall(.moveStep(batch.seal(afterPages: pages))), as: .fleet)
            pass = nil
        } else if done.sentPages > Self.sentPagesMax, done.earlierPasses + 1 < Self.passesMax {
            pass = Pass(move: move, startNanoseconds: now, earlierPasses: done.earlierPasses + 1)
        } else {
            return try await freeze(move, afterPassOf: now - done.startNanoseconds)
        }
        return .advanced
    }
}
