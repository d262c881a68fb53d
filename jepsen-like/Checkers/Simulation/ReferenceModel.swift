/// An independent, deliberately simple implementation of the register machine, used as the test oracle.
///
/// It holds the registers, lists and sessions as of one index. It must share no code with the machine that it checks.
public struct ReferenceModel: Sendable {
    struct Session {
        var client: UInt32
        var lastUsedIndex: UInt64
        var lastUsedAt: Int64
        var highestSequence: UInt32 = 0
        var cachedOutcomes: [(sequence: UInt32, outcome: Outcome)] = []
    }
    struct Key {
        var number: UInt32
        var value: UInt32 = 0
        var list: [UInt32] = []
    }
    /// The expected result of reading one key.
    public enum Reading: Hashable, Sendable {
        case retired
        case value(UInt32, list: [UInt32])
    }

    private let limits: RegisterLimits
    private var time: Int64 = .min
    // In ascending order of name, which is the index of the request that opened the session.
    private var sessions: [(name: UInt64, session: Session)] = []
    private var keys: [UInt32: Key] = [:]

    public init(limits: RegisterLimits) { self.limits = limits }

    public func read(_ key: UInt32) -> Reading {
        guard let stored = keys[key % UInt32(limits.slots)] else { return .value(0, list: []) }
        if stored.number > key { return .retired }
        return stored.number < key ? .value(0, list: []) : .value(stored.value, list: stored.list)
    }

    public mutating func apply(_ request: Request, index: UInt64) -> Outcome {
        time = max(time, request.loggedAtNanoseconds)
        let (limit, now) = (limits.sessionTTLNanoseconds, time)
        sessions.removeAll { now - $0.session.lastUsedAt >= limit }
        if request.action == .open {
            if sessions.count >= limits.sessionsMax,
                let oldest = sessions.min(by: { $0.session.lastUsedIndex < $1.session.lastUsedIndex })?.name
            {
                sessions.removeAll { $0.name == oldest }
            }
            let session = Session(client: request.client, lastUsedIndex: index, lastUsedAt: time)
            sessions.append((index, session))
            return Outcome(status: .done, index: index)
        }
        guard let slot = sessions.firstIndex(where: { $0.name == request.session }),
            sessions[slot].session.client == request.client
        else { return Outcome(status: .expired, index: index) }
        sessions[slot].session.lastUsedIndex = index
        sessions[slot].session.lastUsedAt = time
        if let kept = sessions[slot].session.cachedOutcomes.first(where: { $0.sequence == request.sequence }) {
            return kept.outcome
        }
        if request.sequence <= sessions[slot].session.highestSequence {
            return Outcome(status: .expired, index: index)
        }
        let outcome = decide(request, index)
        sessions[slot].session.highestSequence = request.sequence
        sessions[slot].session.cachedOutcomes.append((request.sequence, outcome))
        if sessions[slot].session.cachedOutcomes.count > limits.outcomesPerSession {
            sessions[slot].session.cachedOutcomes.removeFirst()
        }
        return outcome
    }

    private mutating func decide(_ request: Request, _ index: UInt64) -> Outcome {
        let slot = request.key % UInt32(limits.slots)
        // A slot is created by the first write to any of its keys.
        var key = keys[slot] ?? Key(number: slot)
        if request.key < key.number { return Outcome(status: .retired, index: index) }
        if request.key > key.number { key = Key(number: request.key) }
        defer { keys[slot] = key }
        switch request.action {
        case .open, .read: return Outcome(status: .malformed, index: index)
        case .write:
            key.value = request.value
            return Outcome(status: .done, index: index)
        case .compareAndSet:
            let found = key.value
            guard found == request.expected else { return Outcome(status: .mismatch, index: index, value: found) }
            key.value = request.value
            return Outcome(status: .done, index: index, value: found)
        case .append:
            guard key.list.count < limits.listLengthMax else { return Outcome(status: .full, index: index) }
            key.list.append(request.value)
            return Outcome(status: .done, index: index, value: UInt32(key.list.count))
        }
    }
}
