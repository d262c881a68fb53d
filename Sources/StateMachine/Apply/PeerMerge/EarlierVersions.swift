/// The times of the versions that a Mneme store has had of a memory before the one that it sends.
///
/// **An edit that loses to one made without knowing it is archived.** The later `updated_at` wins either way, so only
/// this list tells two edits made apart from two made in turn.
public struct EarlierVersions: Hashable, Sendable {
    /// The times of a full push must fit into one command. A version beyond them counts as unknown.
    public static let countMax = 9
    /// No id has a control character.
    private static let idPrefix = "\u{1F}"

    public var id: String
    public var times: [Int64]

    public init(id: String, times: [Int64]) {
        self.id = id
        self.times = Array(times.prefix(Self.countMax))
    }

    /// The form that a `PushCommand` carries among its `revivalTimes`.
    public var presenceTimes: [PresenceTime] { times.map { PresenceTime(id: Self.idPrefix + id, nanoseconds: $0) } }

    /// Returns the times that a command has, by the id of their memory.
    static func all(in command: PushCommand) -> [String: [Int64]] {
        let listed = command.revivalTimes.filter { $0.id.utf8.starts(with: idPrefix.utf8) }
        return Dictionary(grouping: listed) { String($0.id.unicodeScalars.dropFirst()) }.mapValues {
            $0.map(\.nanoseconds)
        }
    }
}

extension Database {
    /// Returns nil for a memory that was never changed. Otherwise the list begins with the present version.
    package func earlierVersions(of memory: Memory) throws(StoreError) -> EarlierVersions? {
        guard !memory.isAsCreated else { return nil }
        var times: [Int64] = []
        try forEachVersion(of: memory.id, below: Change.indexMax) { version in
            if let time = Timestamp.parse(version.updatedAt), time != times.last { times.append(time) }
            return times.count < EarlierVersions.countMax
        }
        return EarlierVersions(id: memory.id, times: times)
    }
}

extension ApplyContext {
    /// Archives a text that a peer's row replaces, unless its writer knew it.
    /// - Parameter known: The times of that writer's versions, or nil if it sent none.
    func archive(_ shown: Memory, unlessAmong known: [Int64]?, of incoming: Memory, at: String) throws(StoreError) {
        guard let known, incoming.isNewer(than: shown), !incoming.content.hasSameBytes(as: shown.content),
            try !hasHadFields(of: shown, atAnyOf: known)
        else { return }
        try saveToArchive(shown, reason: ArchiveInfo.replacedReason, at: at)
    }

    /// A memory can get a new time without an edit, as when a v0.6.3 peer restores it.
    private func hasHadFields(of memory: Memory, atAnyOf times: [Int64]) throws(StoreError) -> Bool {
        var isFound = false
        try database.forEachVersion(of: memory.id, below: Change.indexMax) { version in
            guard version.hasSameWrittenFields(as: memory) else { return false }
            isFound = times.contains(Timestamp.parse(version.updatedAt) ?? .min)
            return !isFound
        }
        return isFound
    }
}
