import JSON
import MnemeStore
import Raft

/// Generates the commands of feature level 2 and above over the same few IDs and titles: links, policies, pending
/// actions and the archive.
///
/// Every command type and most denials occur. The commands must not depend on the store's contents.
extension StoreWorkload {
    private static let namespaces = ["global", "team", "team/a", "team/a/b", "team-b", "team/a/**"]
    private static let callers = ["ada", "bob", "cyd"]
    private static let relations = ["related_to", "supersedes", "contradicts", "derived_from"]

    mutating func tableCommand() -> Command {
        switch random.next(below: 45) {
        case 43, 44: return historyCommand()
        case 0..<5: return .governed(governed())
        case 5..<7:
            return .decide(
                DecideCommand(
                    pendingID: pendingID(), isApproval: random.next(below: 5) > 0, caller: random.pick(Self.callers),
                    freshID: id(), at: time()))
        case 7..<10: return .link(LinkCommand(key: linkKey(), at: time()))
        case 10: return .unlink(UnlinkCommand(sourceID: id(), targetID: id()))
        case 11: return .invalidate(InvalidateCommand(key: linkKey(), validUntil: time()))
        case 12: return .registerEntity(entity())
        case 13: return .setStandard(standard())
        case 14: return .clearStandard(ClearStandardCommand(namespace: namespace()))
        case 15:
            return .registerAgent(
                AgentCommand(
                    agentID: random.pick(Self.callers), agentType: "ai:test", capabilities: ["read"],
                    id: "agent-\(random.next(below: 4))", at: time()))
        case 16: return .archive(ArchiveCommand(ids: [id(), id()], reason: "test", at: time()))
        case 17: return .restore(RestoreCommand(id: id(), at: time()))
        case 18:
            let before = random.next(below: 2) == 0 ? nil : time(plusSeconds: -60)
            return random.next(below: 3) == 0
                ? .purge(PurgeCommand(archivedBefore: before))
                : .collect(CollectCommand(at: time(), archives: random.next(below: 2) == 0, countMax: 5))
        case 19: return .forget(forget())
        case 20: return .consolidate(consolidation())
        case 21: return .importRows(imports())
        case 22: return subscription()
        case 23, 24: return .setVectors(lateVectors())
        case 25..<28: return .push(push())
        case 28: return random.next(below: 4) == 0 ? erasureCommand() : .recordProgress(peerProgress())
        case 29: return random.next(below: 4) == 0 ? siteReport() : .requestTime(RequestTimeCommand(voters: [1, 2, 3]))
        case 30: return .reportTime(clockReading())
        case 31:
            return .mergeRows(MergeRowsCommand(rows: imports(), rule: random.pick(ConflictRule.allCases)))
        case 32: return .migrateRows(MigrateRowsCommand(countMax: 5))
        case 33: return .fullImport(fullImport())
        case 34..<37: return keyCommand()
        case 37..<42: return modelCommand()
        default:
            let results = (0..<3).map { index in
                SettleDeliveriesCommand.Result(
                    number: Int64(random.next(below: 1_000)) << 12 | Int64(index), isDelivered: index == 0)
            }
            return .settleDeliveries(SettleDeliveriesCommand(results: results, at: time()))
        }
    }

    /// A revert names a log index, which the workload cannot know, so it guesses one near its own command count.
    private mutating func historyCommand() -> Command {
        switch random.next(below: 13) {
        case 11...:
            return .remember(RememberCommand(store: store(), caller: random.pick(Self.callers), pendingID: id()))
        case 8...:
            var correction = CorrectCommand(id: id(), store: store(), caller: random.pick(Self.callers))
            // Only workloads of the highest level include a fleet.
            if includesFleet {
                correction.inherit(tags: random.next(below: 2) == 0, details: random.next(below: 2) == 0)
            }
            return .correct(correction)
        case 0:
            var limits = RetentionCommand()
            limits.historySeconds = Int64(random.next(below: 2_000))
            limits.auditSeconds = 3_600
            limits.textBytesPerNamespace = Int64(random.next(below: 20_000))
            guard limits.textBytesPerNamespace ?? 0 >= 10_000 else { return .retention(limits) }
            var capacity = CapacityCommand()
            capacity.outcomes = limits.textBytesPerNamespace.map { 10 * $0 }
            capacity.retention = limits
            capacity.historyBytes = limits.historySeconds.flatMap { $0.isMultiple(of: 2) ? 10 * $0 : nil }
            return .capacity(capacity)
        case 1: return .trimHistory(TrimHistoryCommand())
        case 2: return .removeRequest(RemoveRequestCommand(pendingID: pendingID()))
        default:
            return .revert(
                RevertCommand(
                    id: id(), version: UInt64(max(0, Int(sequence) - random.next(below: 40))), expectedVersion: nil,
                    caller: random.pick(Self.callers), pendingID: pendingID(), at: time()))
        }
    }

    /// Adds a caller and the command options of feature level 4 to a request.
    mutating func addOptions(to envelope: inout CommandEnvelope) {
        var options = CommandOptions()
        options.explicitExpiryIDs = (0..<6).map { _ in id() }
        options.replacesRank = random.next(below: 4) == 0
        options.isDryRun = random.next(below: 8) == 0
        if random.next(below: 4) == 0 { options.viewingNamespace = namespace() }
        if random.next(below: 2) == 0 {
            (options.tags, options.namespace, options.relation) = ([word()], namespace(), random.pick(Self.relations))
        }
        if case .governed = envelope.command, random.next(below: 3) == 0 {
            options.isDryRun = false
            options.titleCondition = random.pick([.absent, .exists, .version(UInt64(random.next(below: 200)))])
        } else if case .governed(let request) = envelope.command, case .delete(let delete) = request.action,
            delete.expectedVersion == nil, options.replacesRank
        {
            options.isDryRun = false
            options.variant = .archiving(reason: "forget")
        } else if case .governed(let request) = envelope.command, case .delete = request.action, options.replacesRank {
            options = .undoingStore
        }
        if random.next(below: 2) == 0 { options.intent = intent() }
        envelope.options = options
        envelope.caller = random.pick(Self.callers + ["system"])
    }

    private mutating func intent() -> WriteIntent {
        var intent = WriteIntent(.init(rawValue: UInt64(random.next(below: 1_024))))
        intent.midSeconds = 600
        if random.next(below: 2) == 0 { intent.derivedTitle = word() }
        if random.next(below: 8) == 0 { intent.statedAt = "2020-01-01T00:00:00+00:00" }
        return intent
    }

    private mutating func siteReport() -> Command {
        let site = NodeSite(node: UInt64(1 + random.next(below: 4)), region: random.pick(["eu", "us"]))
        return .fleet(.reportSite(ReportSiteCommand(site, departed: [UInt64(random.next(below: 8))])))
    }

    private mutating func erasureCommand() -> Command {
        guard random.next(below: 3) == 0 else {
            return .erase(EraseCommand(id: random.next(below: 3) == 0 ? pendingID() : id()))
        }
        let report = ScrubReport(finished: UInt64(random.next(below: 1_000)), stage: random.pick(ScrubStage.allCases))
        return .reportScrub(ReportScrubCommand(node: UInt64(1 + random.next(below: 3)), report: report))
    }

    private mutating func fullImport() -> FullImportCommand {
        var rest = ExportExtras()
        rest.explicitExpiries = [ExportExtras.Pair(id(), time(plusSeconds: 3_600))]
        rest.policySetters = [ExportExtras.Pair(namespace(), random.pick(Self.callers))]
        rest.archivedLinks = [ImportedLink(key: linkKey())]
        rest.linkHistory = [ImportedLink(key: linkKey(), validUntil: time())]
        let pending = PushedPending(
            request: governed(), memoryID: nil, namespace: namespace(), payload: "{}", status: "pending",
            decidedBy: nil,
            decidedAt: nil, votes: [])
        rest.requests = [ExportExtras.Request(pending)]
        if case .subscribe(let command) = subscription() { rest.subscriptions = [command] }
        return FullImportCommand(MergeRowsCommand(rows: imports(), rule: .newer), extras: rest)
    }

    /// Draws vectors for the texts that `command` stores. Some deliberately belong to a different text or model. A
    /// remembered text gets two passages.
    mutating func vectors(for command: Command) -> TextVectors? {
        var stores: [StoreCommand] = []
        switch command {
        case .store(let command): stores = [command]
        case .storeBatch(let commands): stores = commands
        case .remember(let command): stores = [command.store, command.store]
        case .governed(let command):
            if case .store(let store) = command.action { stores = [store] }
        default: break
        }
        guard !stores.isEmpty else { return nil }
        let entries = stores.map { store in
            let content = random.next(below: 8) == 0 ? "another text" : store.content
            return TextVectors.Entry(text: TextDigest(title: store.title, content: content), vector: vector())
        }
        for store in stores.suffix(1) { written.append((store.id, store.title, store.content)) }
        if written.count > 30 { written.removeFirst() }
        return TextVectors(model: random.next(below: 10) == 0 ? "other" : Self.model.tag, entries: entries)
    }

    /// Draws vectors for recently proposed texts. Some of those rows have since been changed or deleted.
    private mutating func lateVectors() -> SetVectorsCommand {
        let items = (0..<min(3, written.count)).map { _ in
            let text = written[random.next(below: written.count)]
            return SetVectorsCommand.Item(
                id: text.id,
                entry: TextVectors.Entry(text: TextDigest(title: text.title, content: text.content), vector: vector()))
        }
        return SetVectorsCommand(model: Self.model.tag, items: items)
    }

    /// Draws an embedding model command. Most target the model that the stores index in memory, so that those indexes
    /// are checked.
    private mutating func modelCommand() -> Command {
        let tag = random.next(below: 3) == 0 ? "other" : Self.model.tag
        switch random.next(below: 12) {
        case 0:
            var external = ExternalModel(endpoint: "http://127.0.0.1:\(1 + random.next(below: 9))/v1", name: tag)
            (external.tag, external.fingerprint) = (tag, floats())
            let use = Command.model(.use(UseModelCommand(model: tag)))
            return [use, use, .model(.choice(.external(external))), .model(.choice(.clear))][random.next(below: 4)]
        case 1: return .model(.step(.finish(model: tag)))
        case 2:
            return .model(.step(.report(node: UInt64(1 + random.next(below: 3)), .init(files: [tag], loaded: [tag]))))
        case 3, 4: return .model(.step(.drop(model: tag, rows: (0..<20).map { _ in Int64(random.next(below: 60)) })))
        case 5..<9:
            // Use a fresh ID. The shared IDs change text so often that few passages would arrive in time or survive.
            var command = store()
            (command.id, command.title) = ("lasting-\(sequence)", "lasting \(sequence)")
            let text = TextDigest(title: command.title, content: command.content)
            let item = SetPassagesCommand.Item(id: command.id, text: text, vectors: [floats(), floats()])
            followUp = .setPassages(SetPassagesCommand(model: tag, items: [item]))
            return .store(command)
        default:
            let items = lateVectors().items.map { item in
                let vectors = (0...random.next(below: 3)).map { _ in floats() }
                return SetPassagesCommand.Item(id: item.id, text: item.entry.text, vectors: vectors)
            }
            return .setPassages(SetPassagesCommand(model: tag, items: items))
        }
    }

    private mutating func vector() -> [UInt8] { VectorBytes.bytes(floats()) }

    mutating func floats() -> [Float] {
        (0..<Self.model.dimension).map { _ in Float(random.next(below: 2_001)) / 1_000 - 1 }
    }

    private mutating func governed() -> GovernedCommand {
        let action: GovernedCommand.Action
        switch random.next(below: 5) {
        case 4:
            action = .update(
                UpdateCommand(
                    id: id(), content: text(), namespace: random.next(below: 3) == 0 ? namespace() : nil, at: time(),
                    expectedVersion: version()))
        case 0: action = .delete(DeleteCommand(id: id(), expectedVersion: version()))
        case 1:
            let isVertical = random.next(below: 2) == 0
            action = .promote(
                PromoteCommand(
                    id: id(), at: time(), toNamespace: isVertical ? "team" : nil, cloneID: isVertical ? id() : ""))
        default:
            var command = store()
            command.namespace = namespace()
            action = .store(command)
        }
        return GovernedCommand(
            action: action, caller: random.pick(Self.callers), pendingID: "pending-\(sequence)", at: time())
    }

    private mutating func standard() -> StandardCommand {
        let levels = ["any", "registered", "owner", "approve"]
        let approvers: [JSONValue] = ["human", ["agent": "ada"], ["consensus": 2]]
        let policy: JSONValue = [
            "approver": random.pick(approvers), "attested": .bool(random.next(below: 8) == 0),
            "delete": .string(random.pick(levels)),
            "promote": .string(random.pick(levels)), "write": .string(random.pick(levels)),
        ]
        return StandardCommand(
            namespace: namespace(), memoryID: random.next(below: 2) == 0 ? id() : nil,
            placeholderID: "standard-\(sequence)", parent: random.next(below: 3) == 0 ? namespace() : nil,
            policy: random.next(below: 3) > 0 ? policy.text : nil, at: time())
    }

    private mutating func entity() -> EntityCommand {
        EntityCommand(
            id: id(), name: title(), namespace: namespace(), aliases: ["a\(random.next(below: 5))", "b"],
            metadata: #"{"kind":"entity"}"#, at: time())
    }

    private mutating func forget() -> ForgetCommand {
        let isByNamespace = random.next(below: 2) == 0
        return ForgetCommand(
            namespace: isByNamespace ? namespace() : nil, tier: random.next(below: 3) == 0 ? .short : nil,
            pattern: isByNamespace ? nil : word() + "7", archives: random.next(below: 2) == 0, at: time())
    }

    private mutating func consolidation() -> ConsolidateCommand {
        let first = random.next(below: idCount)
        let second = (first + 1 + random.next(below: idCount - 1)) % idCount
        return ConsolidateCommand(
            ids: ["memory-\(first)", "memory-\(second)"], id: "merged-\(sequence)", title: title() + " merged",
            summary: text(), namespace: namespace(), tier: .long, source: "consolidation",
            agentID: random.pick(Self.callers), at: time())
    }

    private mutating func imports() -> ImportCommand {
        let command = store()
        let memory = Memory(
            id: command.id, tier: command.tier, namespace: command.namespace, title: command.title,
            content: command.content, tags: command.tags, priority: command.priority, confidence: command.confidence,
            source: "import", accessCount: random.next(below: 20), createdAt: time(plusSeconds: -3_600),
            updatedAt: command.at, lastAccessedAt: nil, expiresAt: command.expiresAt, metadata: command.metadata,
            version: 0)
        var rows = ImportCommand(
            memories: [ImportedMemory(memory)], links: [ImportedLink(key: linkKey(), validUntil: time())], at: time())
        switch random.next(below: 6) {
        case 0: rows.archived = [ImportedArchive(memory: memory, archivedAt: time(), reason: "test")]
        case 1: rows.memories[0].memory.updatedAt = time(plusSeconds: 600)
        case 2:
            rows.standards = [
                ImportedStandard(namespace: "team-b", memoryID: memory.id, parent: "team", updatedAt: time()),
                ImportedStandard(namespace: "team/a", memoryID: memory.id, parent: "global", updatedAt: time()),
            ]
        default: break
        }
        return rows
    }

    private mutating func subscription() -> Command {
        let id = "hook-\(random.next(below: 3))"
        if random.next(below: 3) == 0 { return .unsubscribe(UnsubscribeCommand(id: id)) }
        return .subscribe(
            SubscribeCommand(
                id: id, url: "https://example.com/hook", events: "*", secretHash: [UInt8](repeating: 7, count: 32),
                namespaceFilter: random.next(below: 2) == 0 ? "team" : nil, agentFilter: nil,
                caller: random.pick(Self.callers), agentRowID: "agent-row-\(sequence)", at: time()))
    }

    mutating func linkKey() -> LinkKey {
        LinkKey(sourceID: id(), targetID: id(), relation: random.pick(Self.relations))
    }
    private mutating func namespace() -> String { random.pick(Self.namespaces) }
    /// Draws the ID of an action that may have been queued recently.
    private mutating func pendingID() -> String {
        "pending-\(max(1, Int(sequence) - random.next(below: 60)))"
    }
}
