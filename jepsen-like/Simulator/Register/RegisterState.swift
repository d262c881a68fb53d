import Raft
import SimulationCheckers

/// The replicated state of the register machine: keys, sessions, the last configuration, and a digest of all applied
/// entries.
///
/// Apply is deterministic: time comes from the commands, and iteration is over arrays. A request must be rejected if
/// its session or its cached outcome has been evicted.
struct RegisterState {
    struct Key {
        var number: UInt32
        var value: UInt32 = 0
        var list: [UInt32] = []
    }
    struct CachedOutcome {
        var sequence: UInt32
        var outcome: Outcome
    }
    struct Session {
        /// The session ID, which is the index of the entry that opened the session.
        var id: UInt64
        var client: UInt32
        var highestSequence: UInt32 = 0
        var lastUsedIndex: UInt64
        var lastUsedAtNanoseconds: Int64
        /// The outcomes of recent requests, in ascending order of sequence number.
        var cachedOutcomes: [CachedOutcome] = []
    }

    var position = LogPosition.zero
    /// The position of the last installed snapshot.
    var installed = LogPosition.zero
    var configuration: AppliedConfiguration?
    var logTimeNanoseconds = Int64.min
    var digest = RollingDigest()
    var keys: [Key]
    /// The open sessions, in ascending order of ID.
    var sessions: [Session] = []

    init(limits: RegisterLimits) {
        keys = (0..<limits.slots).map { Key(number: UInt32($0)) }
    }

    /// Applies one entry. If `isReadable` is false, a command is skipped and its outcome is `malformed`.
    mutating func apply(_ command: CommittedCommand, isReadable: Bool = true, limits: RegisterLimits) -> Outcome {
        let index = command.position.index.rawValue
        position = command.position
        var outcome = Outcome(status: .done, index: index)
        switch command.kind {
        case .noop: break
        case .configuration:
            configuration = AppliedConfiguration(index: command.position.index, bytes: command.command)
        case .command:
            if isReadable, let request = RegisterCommand.decode(command.command) {
                outcome = apply(request, index: index, limits: limits)
            } else {
                outcome.status = .malformed
            }
        }
        digest.fold(index)
        digest.fold(command.position.term.rawValue << 8 | UInt64(command.kind.rawValue))
        digest.fold(command.command)
        digest.fold(outcome)
        return outcome
    }

    private mutating func apply(_ request: Request, index: UInt64, limits: RegisterLimits) -> Outcome {
        logTimeNanoseconds = max(logTimeNanoseconds, request.loggedAtNanoseconds)
        expireSessions(limits)
        if request.action == .open {
            open(request, index: index, limits: limits)
            return Outcome(status: .done, index: index)
        }
        guard let slot = sessionIndex(of: request) else { return Outcome(status: .expired, index: index) }
        sessions[slot].lastUsedIndex = index
        sessions[slot].lastUsedAtNanoseconds = logTimeNanoseconds
        if request.sequence <= sessions[slot].highestSequence {
            for cached in sessions[slot].cachedOutcomes where cached.sequence == request.sequence {
                return cached.outcome
            }
            return Outcome(status: .expired, index: index)
        }
        let outcome = decide(request, index: index, limits: limits)
        sessions[slot].highestSequence = request.sequence
        if sessions[slot].cachedOutcomes.count == limits.outcomesPerSession {
            sessions[slot].cachedOutcomes.removeFirst()
        }
        sessions[slot].cachedOutcomes.append(CachedOutcome(sequence: request.sequence, outcome: outcome))
        return outcome
    }

    // MARK: Sessions

    private mutating func expireSessions(_ limits: RegisterLimits) {
        let (oldest, overflow) = logTimeNanoseconds.subtractingReportingOverflow(limits.sessionTTLNanoseconds)
        // Usually no session has expired, and this check avoids modifying the array.
        guard !overflow, sessions.contains(where: { $0.lastUsedAtNanoseconds <= oldest }) else { return }
        sessions.removeAll { $0.lastUsedAtNanoseconds <= oldest }
    }

    private mutating func open(_ request: Request, index: UInt64, limits: RegisterLimits) {
        if sessions.count >= limits.sessionsMax {
            var leastRecent = 0
            for slot in sessions.indices where sessions[slot].lastUsedIndex < sessions[leastRecent].lastUsedIndex {
                leastRecent = slot
            }
            sessions.remove(at: leastRecent)
        }
        sessions.append(
            Session(
                id: index, client: request.client, lastUsedIndex: index,
                lastUsedAtNanoseconds: logTimeNanoseconds))
    }

    private func sessionIndex(of request: Request) -> Int? {
        for index in sessions.indices where sessions[index].id == request.session {
            return sessions[index].client == request.client ? index : nil
        }
        return nil
    }

    // MARK: Keys

    private mutating func decide(_ request: Request, index: UInt64, limits: RegisterLimits) -> Outcome {
        let slot = Int(request.key % UInt32(keys.count))
        if request.key < keys[slot].number { return Outcome(status: .retired, index: index) }
        if request.key > keys[slot].number { keys[slot] = Key(number: request.key) }
        switch request.action {
        case .open, .read:
            return Outcome(status: .malformed, index: index)
        case .write:
            keys[slot].value = request.value
            return Outcome(status: .done, index: index)
        case .compareAndSet:
            let found = keys[slot].value
            if found != request.expected { return Outcome(status: .mismatch, index: index, value: found) }
            keys[slot].value = request.value
            return Outcome(status: .done, index: index, value: found)
        case .append:
            if keys[slot].list.count >= limits.listLengthMax { return Outcome(status: .full, index: index) }
            keys[slot].list.append(request.value)
            return Outcome(status: .done, index: index, value: UInt32(keys[slot].list.count))
        }
    }

    // MARK: Hash of the whole state

    /// Hashes every replicated value in a fixed order. `installed` is excluded because it is local to a node.
    func stateHash() -> UInt64 {
        var hash = RollingDigest()
        hash.fold(position.index.rawValue)
        hash.fold(position.term.rawValue)
        hash.fold(digest.value)
        hash.fold(UInt64(bitPattern: logTimeNanoseconds))
        hash.fold(configuration?.index.rawValue ?? 0)
        hash.fold(configuration?.bytes ?? [])
        for key in keys {
            hash.fold(UInt64(key.number) << 32 | UInt64(key.value))
            hash.fold(UInt64(key.list.count))
            for element in key.list { hash.fold(UInt64(element)) }
        }
        for session in sessions {
            hash.fold(session.id)
            hash.fold(UInt64(session.client) << 32 | UInt64(session.highestSequence))
            hash.fold(session.lastUsedIndex)
            hash.fold(UInt64(bitPattern: session.lastUsedAtNanoseconds))
            for cached in session.cachedOutcomes {
                hash.fold(UInt64(cached.sequence))
                hash.fold(cached.outcome)
            }
        }
        return hash.value
    }
}
