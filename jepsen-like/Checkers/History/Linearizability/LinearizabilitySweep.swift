/// Decides whether a concurrent history of one object is linearizable, for histories with many indeterminate
/// operations.
///
/// It makes one pass through time and tracks all possible configurations at once, instead of following each to its end.
/// It linearizes only the operations that the next completion requires (Lowe's just-in-time linearization), linearizes
/// an indeterminate operation only directly before one that it affects, and drops dominated configurations. The cost
/// therefore depends on the number of configurations at one time, not on the total number of linearizations.
///
/// An unfinished check never reports a history as linearizable.
struct LinearizabilitySweep<Model: SequentialModel> {
    typealias State = Model.State
    typealias Configuration = ConfigurationFront<Model>.Configuration
    enum Result {
        case linearizable
        /// No linearization gets past operation `blocked`. `states` lists up to 16 states that the object could have
        /// had.
        case stuck(blocked: Int, states: [State])
        case tooHard
    }
    private static var pendingMax: Int { 64 }
    private static var statesMax: Int { 16 }

    private let model: Model
    private let history: [TimedOperation<Model.Operation>]
    private var unknown: IndeterminateOperations<Model>
    /// The operations in progress that will complete, one per slot.
    private var pending: [Model.Operation?]
    private var occupied: UInt64 = 0
    private var reads: UInt64 = 0

    private var current: [Configuration]
    /// The configurations that remain once the completing operation is linearized.
    private var passed: ConfigurationFront<Model>
    /// The intermediate configurations that were reached through an operation with a known outcome.
    private var visited: ConfigurationFront<Model>
    /// All intermediate configurations that were reached.
    private var explored: ConfigurationFront<Model>
    private var queue: [Configuration] = []
    private var states: [State] = []
    private var placementCount = 0

    /// The cost so far, in the units of `LinearizabilitySearch.steps`.
    var steps: Int {
        placementCount + (passed.comparisonCount + visited.comparisonCount + explored.comparisonCount) / 8
    }

    init(_ model: Model, _ history: [TimedOperation<Model.Operation>]) {
        self.model = model
        self.history = history
        unknown = IndeterminateOperations(model, history)
        pending = Array(repeating: nil, count: LinearizabilitySweep.pendingMax)
        passed = ConfigurationFront(model, countsDetours: true)
        visited = passed
        explored = ConfigurationFront(model, countsDetours: false)
        current = [Configuration(state: model.initialState)]
    }

    // MARK: time

    mutating func run(stepsMax: Int, cacheBytesMax: Int) -> Result {
        let countMax = cacheBytesMax / (MemoryLayout<Configuration>.stride * 4)
        guard unknown.kinds.count <= SpentCounts.kindsMax,
            unknown.kinds.allSatisfy({ $0.invoked.count <= SpentCounts.countMax })
        else { return .tooHard }
        var stamps: [(position: Int, isEnd: Bool, number: Int)] = []
        for (number, operation) in history.enumerated() where !operation.isUnknown {
            stamps.append((operation.invoked, false, number))
            stamps.append((operation.completed, true, number))
        }
        stamps.sort { ($0.position, $0.isEnd ? 1 : 0, $0.number) < ($1.position, $1.isEnd ? 1 : 0, $1.number) }
        var slots: [Int: Int] = [:]
        for stamp in stamps {
            guard stamp.isEnd else {
                let slot = (~occupied).trailingZeroBitCount
                guard slot < LinearizabilitySweep.pendingMax else { return .tooHard }
                slots[stamp.number] = slot
                begin(history[stamp.number].operation, in: slot)
                continue
            }
            guard let slot = slots.removeValue(forKey: stamp.number) else { continue }
            unknown.advance(to: stamp.position)
            let bit: UInt64 = 1 << UInt64(slot)
            guard pass(bit, stepsMax: stepsMax, countMax: countMax) else { return .tooHard }
            if passed.count == 0 { return .stuck(blocked: stamp.number, states: states) }
            current = passed.configurations
            pending[slot] = nil
            occupied &= ~bit
            reads &= ~bit
        }
        return .linearizable
    }

    private mutating func begin(_ operation: Model.Operation, in slot: Int) {
        pending[slot] = operation
        occupied |= 1 << UInt64(slot)
        guard model.isRead(operation) else { return }
        reads |= 1 << UInt64(slot)
        for index in current.indices { current[index] = linearizingReads(current[index]) }
    }

    // MARK: one completion

    /// Finds all ways to linearize the operation in slot `bit`. Returns false if that exceeds a limit.
    private mutating func pass(_ bit: UInt64, stepsMax: Int, countMax: Int) -> Bool {
        passed.removeAll()
        visited.removeAll()
        explored.removeAll()
        states.removeAll(keepingCapacity: true)
        queue.removeAll(keepingCapacity: true)
        for configuration in current { enqueue(configuration, bit) }
        var next = 0
        while next < queue.count {
            let configuration = queue[next]
            next += 1
            // A dominating configuration may have replaced this one since it was queued.
            if explored.contains(configuration) { explore(configuration, bit) }
            if steps > stepsMax || queue.count + passed.count > countMax { return false }
        }
        return true
    }

    private mutating func enqueue(_ configuration: Configuration, _ bit: UInt64) {
        var settled = linearizingReads(configuration)
        if settled.placed & bit != 0 {
            settled.placed &= ~bit
            _ = passed.insert(settled, unknown)
        } else if visited.insert(settled, unknown), explored.insert(settled, unknown) {
            queue.append(settled)
        }
    }

    /// Extends a configuration by each operation that can be linearized next.
    private mutating func explore(_ start: Configuration, _ bit: UInt64) {
        if states.count < LinearizabilitySweep.statesMax, !states.contains(start.state) { states.append(start.state) }
        var candidates = occupied & ~start.placed & ~reads
        while candidates != 0 {
            let slot = candidates.trailingZeroBitCount
            candidates &= candidates - 1
            placementCount += 1
            guard let operation = pending[slot], let state = model.next(start.state, operation) else { continue }
            enqueue(Configuration(placed: start.placed | 1 << UInt64(slot), state: state, spent: start.spent), bit)
        }
        for (number, kind) in unknown.kinds.enumerated() where start.spent[number] < unknown.available[number] {
            placementCount += 1
            guard let state = model.next(start.state, kind.operation), state != start.state else { continue }
            var reached = Configuration(placed: start.placed, state: state, spent: start.spent)
            reached.spent.spend(number)
            if linearizingReads(reached).placed != reached.placed {
                enqueue(reached, bit)
            } else if explored.insert(reached, unknown) {
                queue.append(reached)
            }
        }
    }

    /// Returns the configuration with every legal pending read linearized.
    private func linearizingReads(_ configuration: Configuration) -> Configuration {
        var result = configuration
        var waiting = reads & ~configuration.placed
        while waiting != 0 {
            let slot = waiting.trailingZeroBitCount
            waiting &= waiting - 1
            guard let read = pending[slot], model.next(configuration.state, read) != nil else { continue }
            result.placed |= 1 << UInt64(slot)
        }
        return result
    }
}
