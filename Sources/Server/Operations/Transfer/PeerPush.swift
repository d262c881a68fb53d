/// What a peer tells in one request, and the commands that it becomes. An invalid item is skipped and counted; what a
/// valid one does is decided in apply.
public struct PeerPush: Sendable {
    static let itemsMax = 1_000

    var sender: String
    public var isDryRun = false
    public var memories: [Memory] = []
    public var deletions: [String] = []
    public var archives: [String] = []
    public var restores: [String] = []
    public var links: [LinkKey] = []
    /// An element is nil where the action could not be carried out here.
    public var pendings: [PushedPending?] = []
    public var decisions: [(id: String, isApproval: Bool, decider: String)] = []
    public var standards: [ImportedStandard] = []
    public var clears: [String] = []
    // What v0.6.3 has no words for, and passes over.
    public var unlinks: [LinkKey] = []
    public var ends: [InvalidateCommand] = []
    public var aliases: [ImportedAlias] = []
    /// Identifies the sender if it is a Mneme store. The times count only with it.
    public var storeID: String?
    public var removalTimes: [PresenceTime] = []
    public var revivalTimes: [PresenceTime] = []

    public init(sender: String) { self.sender = sender }

    /// - Returns: the first list that has too many items, in the order of the contract; links have no cap.
    var tooLongField: String? {
        // Without the type, the compiler takes a minute to infer it.
        let counts: [(String, Int)] = [
            ("memories", memories.count), ("deletions", deletions.count), ("archives", archives.count),
            ("restores", restores.count), ("pendings", pendings.count), ("pending_decisions", decisions.count),
            ("namespace_meta", standards.count), ("namespace_meta_clears", clears.count),
            ("link_removals", unlinks.count), ("link_ends", ends.count), ("entity_aliases", aliases.count),
            ("removal_times", removalTimes.count), ("revival_times", revivalTimes.count),
        ]
        return counts.first { $0.1 > Self.itemsMax }?.0
    }
}

extension PeerPush {
    /// Everything valid as commands, and how many items were not.
    ///
    /// A pending action is numbered by the index of its entry, so each takes a command of its own; what comes behind them in
    /// the order of the contract goes with the last.
    /// - Parameters:
    ///   - receiver: under which name the sender's clock is kept.
    ///   - freshID: gives an id for what an approved action makes.
    func commands(receiver: String, at: String, freshID: () -> String) -> (commands: [PushCommand], skipped: Int) {
        var skipped = 0
        func valid<Item>(_ items: [Item], _ reason: (Item) -> String?) -> [Item] {
            let passed = items.filter { reason($0) == nil }
            skipped += items.count - passed.count
            return passed
        }
        var first = PushCommand(sender: sender, receiver: receiver, at: at)
        let rows = valid(memories) { Validation.whole($0) }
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
            guard let pending = element else {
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
        commands[last].unlinks = valid(unlinks, Validation.link)
        commands[last].invalidations = valid(ends) {
            Validation.link($0.key) ?? Validation.timestamp($0.validUntil, "valid_until")
        }
        commands[last].aliases = valid(aliases, Validation.alias)
        for place in commands.indices { commands[place].storeID = storeID }
        return (commands, skipped)
    }
}
