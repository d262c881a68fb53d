// Decides whether the history of one register is linearizable.
//
// This is Wing and Gong's search in Lowe's just-in-time form ("Testing for linearizability", 2017). The history is
// swept once. An operation is linearized no later than its return, and only the operations that a return requires are
// linearized. The search state is a set of distinct configurations, each consisting of the register's value and a bit
// set of the pending operations already linearized.
//
// Two optimizations keep the set small without losing solutions. A read-only operation is linearized as soon as its
// result matches. A configuration is dropped if another has the same value and has used only a subset of its open
// operations, because the other can do everything that it can.
//
// A search that does not finish never reports the history as linearizable.

struct RegisterStep {
    enum Kind: UInt8 { case write, swap, mismatch, read, openWrite, openSwap }
    var kind: Kind
    var value: UInt32
    var expected: UInt32
    /// The index into the caller's operations.
    var operation: Int

    /// Returns the register's value after this step, or nil if the step's result is impossible in `state`.
    @inline(__always)
    func next(_ state: UInt32) -> UInt32? {
        switch kind {
        case .write, .openWrite: return value
        case .swap: return state == expected ? value : nil
        case .mismatch: return state == value ? state : nil
        case .read: return state == value ? state : nil
        // An open swap that fails has no effect and no observer, so it need not be linearized.
        case .openSwap: return state == expected ? value : nil
        }
    }
    @inline(__always) var changesNothing: Bool { kind == .read || kind == .mismatch }
    @inline(__always) var isOpen: Bool { kind == .openWrite || kind == .openSwap }
}

struct RegisterSearch {
    enum Result {
        case linearizable
        /// `step` cannot be linearized. `values` are the values that the register could hold, and `pending` are the
        /// other concurrent operations.
        case stuck(step: RegisterStep, values: [UInt32], pending: [RegisterStep])
        /// The search exceeded the step limit, or more than 64 operations were pending at once.
        case tooHard
    }
    struct Configuration: Hashable {
        /// A bit set of the pending operations that have been linearized.
        var linearized: UInt64
        var value: UInt32
    }

    private var pending: [RegisterStep]
    private var occupied: UInt64 = 0
    private var open: UInt64 = 0
    private var readOnly: UInt64 = 0
    private var configurations: [Configuration]
    private var next: [Configuration] = []
    private var stack: [Configuration] = []
    private var seen = ConfigurationSet()
    private var stepsLeft: Int

    init(initialValue: UInt32, stepsMax: Int) {
        pending = Array(repeating: RegisterStep(kind: .read, value: 0, expected: 0, operation: 0), count: 64)
        configurations = [Configuration(linearized: 0, value: initialValue)]
        stepsLeft = stepsMax
    }

    /// Runs the search. `events` must be in time order, and each refers to an element of `steps`. An open operation has
    /// no return event.
    mutating func run(_ steps: [RegisterStep], events: [(step: Int, isReturn: Bool)]) -> Result {
        var bitOf = [UInt8](repeating: 0, count: steps.count)
        for event in events {
            if event.isReturn {
                let bit = UInt64(1) << UInt64(bitOf[event.step])
                guard linearize(bit) else { return .tooHard }
                if next.isEmpty { return stuck(steps[event.step], except: bit) }
                occupied &= ~bit
                readOnly &= ~bit
                swap(&configurations, &next)
                continue
            }
            let free = (~occupied).trailingZeroBitCount
            guard free < 64 else { return .tooHard }
            bitOf[event.step] = UInt8(free)
            invoke(steps[event.step], bit: free)
        }
        return .linearizable
    }

    private mutating func invoke(_ step: RegisterStep, bit: Int) {
        let mask = UInt64(1) << UInt64(bit)
        pending[bit] = step
        occupied |= mask
        if step.isOpen { open |= mask }
        guard step.changesNothing else { return }
        readOnly |= mask
        for number in configurations.indices where configurations[number].value == step.value {
            configurations[number].linearized |= mask
        }
    }

    /// Fills `next` with every configuration in which the operation `bit` is linearized. Returns false if the step
    /// limit is reached.
    private mutating func linearize(_ bit: UInt64) -> Bool {
        next.removeAll(keepingCapacity: true)
        // Fast path for the common case of one configuration and one pending operation.
        if configurations.count == 1 {
            let configuration = configurations[0]
            if configuration.linearized & bit != 0 {
                next.append(Configuration(linearized: configuration.linearized & ~bit, value: configuration.value))
                return true
            }
            if occupied & ~configuration.linearized == bit {
                stepsLeft -= 1
                if let value = pending[bit.trailingZeroBitCount].next(configuration.value) {
                    next.append(Configuration(linearized: configuration.linearized & ~bit, value: value))
                }
                return stepsLeft > 0
            }
        }
        seen.removeAll()
        for configuration in configurations {
            if configuration.linearized & bit != 0 {
                add(configuration, without: bit)
            } else if seen.insert(configuration) {
                stack.append(configuration)
            }
        }
        while let configuration = stack.popLast() {
            var candidates = occupied & ~configuration.linearized & ~(readOnly & ~bit)
            while candidates != 0 {
                let candidate = candidates & (0 &- candidates)
                candidates &= ~candidate
                stepsLeft -= 1
                guard let value = pending[candidate.trailingZeroBitCount].next(configuration.value) else { continue }
                let reached = linearizingReads(
                    Configuration(linearized: configuration.linearized | candidate, value: value))
                if reached.linearized & bit != 0 {
                    add(reached, without: bit)
                } else if seen.insert(reached) {
                    stack.append(reached)
                }
            }
            if stepsLeft <= 0 { return false }
        }
        dropDominated()
        return true
    }

    /// Linearizes every pending read-only operation whose result matches the configuration's value.
    private func linearizingReads(_ configuration: Configuration) -> Configuration {
        var result = configuration
        var waiting = readOnly & ~configuration.linearized
        while waiting != 0 {
            let bit = waiting.trailingZeroBitCount
            waiting &= waiting - 1
            if pending[bit].value == configuration.value { result.linearized |= 1 << UInt64(bit) }
        }
        return result
    }

    private mutating func add(_ configuration: Configuration, without bit: UInt64) {
        let result = Configuration(linearized: configuration.linearized & ~bit, value: configuration.value)
        // `seen` also holds configurations from before the return, and `bit` distinguishes the two kinds.
        if seen.insert(Configuration(linearized: result.linearized | bit, value: result.value)) { next.append(result) }
    }

    private mutating func dropDominated() {
        guard open != 0, next.count > 1, next.count <= 512 else { return }
        var kept: [Configuration] = []
        for candidate in next {
            let isDominated = next.contains { other in
                other.value == candidate.value && other.linearized != candidate.linearized
                    && other.linearized & ~candidate.linearized == 0
                    && candidate.linearized & ~other.linearized & ~open == 0
            }
            if !isDominated { kept.append(candidate) }
        }
        next = kept
    }

    private func stuck(_ step: RegisterStep, except bit: UInt64) -> Result {
        var values: [UInt32] = []
        for configuration in configurations where !values.contains(configuration.value) && values.count < 16 {
            values.append(configuration.value)
        }
        let others = (0..<64).filter { occupied & ~bit & (1 << UInt64($0)) != 0 }.map { pending[$0] }
        return .stuck(step: step, values: values.sorted(), pending: others)
    }
}

/// A set that uses an array with linear search while it is small.
struct ConfigurationSet {
    private var few: [RegisterSearch.Configuration] = []
    private var many: Set<RegisterSearch.Configuration> = []
    private static let fewMax = 24

    mutating func removeAll() {
        few.removeAll(keepingCapacity: true)
        if !many.isEmpty { many.removeAll(keepingCapacity: true) }
    }
    /// Inserts a configuration. Returns false if it was already present.
    mutating func insert(_ configuration: RegisterSearch.Configuration) -> Bool {
        if many.isEmpty {
            if few.contains(configuration) { return false }
            if few.count < Self.fewMax {
                few.append(configuration)
                return true
            }
            many = Set(few)
        }
        return many.insert(configuration).inserted
    }
}
