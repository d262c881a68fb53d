/// The contents of one sync push from a federation peer. Invalid items are skipped and counted, and the state machine
/// decides the effect of the valid ones.
public struct PeerPush: Sendable {
    static let itemsMax = 1_000

    var sender: String
    public var isDryRun = false
    public var memories: [Memory] = []
    public var deletions: [String] = []
    public var archives: [String] = []
    public var restores: [String] = []
    public var links: [LinkKey] = []
    /// The pending actions. An element is nil if its action could not be executed in this store.
    public var pendings: [PushedPending?] = []
    public var decisions: [(id: String, isApproval: Bool, decider: String)] = []
    public var standards: [ImportedStandard] = []
    public var clears: [String] = []
    // The remaining fields are Mneme extensions, which v0.6.3 ignores.
    public var unlinks: [LinkKey] = []
    public var invalidations: [InvalidateCommand] = []
    public var aliases: [ImportedAlias] = []
    /// Identifies the sender if it is a Mneme store. `removalTimes` and `revivalTimes` are ignored without it.
    public var storeID: String?
    public var removalTimes: [PresenceTime] = []
    public var revivalTimes: [PresenceTime] = []
    public var earlierVersions: [EarlierVersions] = []

    public init(sender: String) { self.sender = sender }

    /// The name of the first list with too many items, in the order that v0.6.3 checks them. Links are not limited.
    var tooLongField: String? {
        // Without the explicit type, type inference takes a minute.
        let counts: [(String, Int)] = [
            ("memories", memories.count), ("deletions", deletions.count), ("archives", archives.count),
            ("restores", restores.count), ("pendings", pendings.count), ("pending_decisions", decisions.count),
            ("namespace_meta", standards.count), ("namespace_meta_clears", clears.count),
            ("link_removals", unlinks.count), ("link_ends", invalidations.count), ("entity_aliases", aliases.count),
            ("removal_times", removalTimes.count), ("revival_times", revivalTimes.count),
            ("version_times", earlierVersions.count),
        ]
        return counts.first { $0.1 > Self.itemsMax }?.0
    }
}

extension PeerPush {
    /// Converts the valid items into commands, and counts the skipped items.
    ///
    /// A pending action is numbered by its log index, so each needs its own command. Items that v0.6.3 processes after
    /// pending actions go into the last command.
    /// - Parameters:
    ///   - receiver: The name under which the sender's sync clock (the latest `updated_at` received from it) is stored.
    ///   - freshID: Generates the id for a memory that an approved action creates.
    func commands(receiver: String, at: String, freshID: () -> String) -> (commands: [PushCommand], skipped: Int) {
        var skipped = 0
        func valid<Item>(_ items: [Item], _ reason: (Item) -> String?) -> [Item] {
            let passed = items.filter { reason($0) == nil }
            skipped += items.count - passed.count
            return passed
        }
        var first = PushCommand(sender: sender, receiver: receiver, at: at)
        let rows = valid(memories) { Validation.importedMemory($0) }
        first.memories = rows.map { ImportedMemory($0) }
        first.clock = rows.map(\.updatedAt).reduce(nil as String?) { latest, time in
            latest.map { Timestamp.isLater(time, than: $0) ? time : $0 } ?? time
        }
        first.deletions = valid(deletions, Validation.id)
        first.archives = valid(archives, Validation.id)
        first.restores = valid(restores, Validation.id)
        let keys = valid(links, Validation.link)
        first.links = Array(keys.prefix(CommandLimits.idsMax))
        first.removalTimes = storeID == nil ? [] : removalTimes.filter { Validation.id($0.id) == nil }
        first.revivalTimes = storeID == nil ? [] : revivalTimes.filter { Validation.id($0.id) == nil }
        var commands = [first]
        for start in stride(from: CommandLimits.idsMax, to: keys.count, by: CommandLimits.idsMax) {
            var next = PushCommand(sender: sender, receiver: receiver, at: at)
            next.links = Array(keys[start..<min(keys.count, start + CommandLimits.idsMax)])
            commands.append(next)
        }
        for element in pendings {
            guard let pending = element, pending.request.action.kind != .update else {
                skipped += 1
                continue
            }
            if commands[commands.count - 1].pending != nil {
                commands.append(PushCommand(sender: sender, receiver: receiver, at: at))
            }
            commands[commands.count - 1].pending = pending
        }
        let last = commands.count - 1
        commands[last].decisions = valid(decisions) { Validation.id($0.id) ?? Validation.agentID($0.decider) }.map {
            DecideCommand(
                pendingID: $0.id, isApproval: $0.isApproval, caller: $0.decider, freshID: freshID(), at: at)
        }
        commands[last].standards = valid(standards, Validation.standard)
        commands[last].clears = valid(clears, Validation.namespace)
        commands[last].removalTimes = first.removalTimes
        commands[last].revivalTimes = first.revivalTimes
        commands[last].unlinks = valid(unlinks, Validation.link)
        commands[last].invalidations = valid(invalidations) {
            Validation.link($0.key) ?? Validation.timestamp($0.validUntil, "valid_until")
        }
        commands[last].aliases = valid(aliases, Validation.alias)
        let ids = Set(rows.map(\.id))
        let versions = storeID == nil ? [] : earlierVersions.filter { ids.contains($0.id) }
        commands[0].revivalTimes = Array(
            (first.revivalTimes + versions.flatMap(\.presenceTimes)).prefix(CommandLimits.idsMax))
        for index in commands.indices { commands[index].storeID = storeID }
        return (commands, skipped)
    }
}
