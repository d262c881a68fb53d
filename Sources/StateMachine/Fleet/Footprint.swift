/// What a command would change, as far as the command itself tells.
public struct Footprint: Sendable {
    public var namespaces: [String] = []
    /// Live or archived memories, whose namespaces only the store knows.
    public var memoryIDs: [String] = []
    /// The prefixes of the ranges of records that it removes. An empty one covers all records.
    public var prefixes: [String] = []
    /// Whether a shard may apply it without owning any part of `prefixes`.
    var allowsFormerOwner = false
    /// The names whose standards it sets, which may be patterns.
    var standards: [String] = []
    /// Whether it changes a setting of the whole fleet, which only the root may.
    public var changesSettings = false

    fileprivate static func + (left: Footprint, right: Footprint) -> Footprint {
        Footprint(
            namespaces: left.namespaces + right.namespaces, memoryIDs: left.memoryIDs + right.memoryIDs,
            prefixes: left.prefixes + right.prefixes,
            allowsFormerOwner: left.allowsFormerOwner || right.allowsFormerOwner,
            standards: left.standards + right.standards,
            changesSettings: left.changesSettings || right.changesSettings)
    }

    fileprivate static func names(_ namespaces: String?...) -> Footprint {
        Footprint(namespaces: namespaces.compactMap { $0 })
    }

    fileprivate static func ids(_ ids: String?...) -> Footprint { Footprint(memoryIDs: ids.compactMap { $0 }) }

    fileprivate static func records(_ selections: [RecordSelection]) -> Footprint {
        Footprint(
            namespaces: selections.filter { !$0.isPrefix }.map(\.space.namespace),
            prefixes: selections.filter(\.isPrefix).map(\.space.namespace))
    }
}

extension Command {
    /// The switch has no default case, so a new command cannot be added without deciding which shard may apply it.
    public var footprint: Footprint {
        switch self {
        case .store(let store): .names(store.namespace)
        case .storeBatch(let stores): Footprint(namespaces: stores.map(\.namespace))
        case .remember(let remember): .names(remember.store.namespace)
        case .update(let update): .ids(update.id) + .names(update.namespace)
        case .delete(let delete): .ids(delete.id)
        case .governed(let governed): governed.action.footprint
        case .correct(let correction): .ids(correction.id) + .names(correction.store.namespace)
        case .revert(let revert): .ids(revert.id)
        case .erase(let erasure): .ids(erasure.id)
        case .link(let link): .ids(link.key.sourceID, link.key.targetID)
        case .signedLink(let signed): .ids(signed.link.key.sourceID, signed.link.key.targetID)
        case .unlink(let link): .ids(link.sourceID, link.targetID)
        case .invalidate(let link): .ids(link.key.sourceID, link.key.targetID)
        case .registerEntity(let entity): .names(entity.namespace)
        case .setStandard(let standard):
            .names(standard.namespace) + .ids(standard.memoryID) + Footprint(standards: [standard.namespace])
        case .clearStandard(let clear): .names(clear.namespace)
        case .archive(let archive): Footprint(memoryIDs: archive.ids)
        case .restore(let restore): .ids(restore.id)
        case .consolidate(let merge): Footprint(namespaces: [merge.namespace], memoryIDs: merge.ids)
        case .forget(let forget): .names(forget.namespace)
        case .importRows(let rows): rows.footprint
        case .mergeRows(let merge): merge.rows.footprint
        case .fullImport(let full): full.footprint
        case .signedImport(let signed):
            signed.rows.footprint + Footprint(memoryIDs: signed.links.map(\.link.key.sourceID))
        case .subscribe(let hook): .names(hook.namespaceFilter)
        case .unsubscribe(let hook): .names(hook.id == nil ? hook.namespace : nil)
        case .lease(let lease): .names(lease.name)
        case .writeRecords(let write): .records(write.steps.map(\.access.selection))
        case .importRecords(let rows): Footprint(namespaces: rows.records.map(\.space.namespace))
        case .eraseRecords(let erasure):
            .records([erasure.selection]) + Footprint(allowsFormerOwner: erasure.allowsFormerOwner)
        case .setRegister(let register): .names(Permit.namespace(ofRegister: register.key))
        case .registerAgent: .names(AgentRow.namespace)
        case .key, .signer, .model(.use), .model(.choice): Footprint(changesSettings: true)
        case .fleet(let command): Footprint(changesSettings: command.changesSettings)
        // `Database.namespaces(behind:)` finds the request.
        case .decide, .removeRequest: Footprint()
        // These commands pass over the rows that the shard may not change.
        case .touch, .collect, .purge, .setVectors, .setPassages, .ageLeases, .trimHistory, .renewRecords,
            .collectRecords, .setRecordPassages:
            Footprint()
        // These commands concern the cluster itself. A fleet refuses every push.
        case .settleDeliveries, .push, .recordProgress, .requestTime, .reportTime, .migrateRows, .model(.step),
            .endLeases, .retention, .capacity, .reportScrub:
            Footprint()
        }
    }
}

extension CommandEnvelope {
    /// The command's footprint, with the namespaces in its options and those of its leases.
    public var footprint: Footprint {
        leases.reduce(command.footprint + .names(options?.namespace)) { $0 + .names($1.name) }
    }
}

extension GovernedCommand.Action {
    package var footprint: Footprint {
        switch self {
        case .store(let store): .names(store.namespace)
        case .delete(let delete): .ids(delete.id)
        case .promote(let promotion): .ids(promotion.id) + .names(promotion.toNamespace)
        case .update(let update): .ids(update.id) + .names(update.namespace)
        }
    }
}

extension ImportCommand {
    fileprivate var footprint: Footprint {
        let rows = memories.map(\.memory) + archived.map(\.memory)
        let referred = links.flatMap(\.ends) + aliases.map(\.entityID) + standards.map(\.memoryID)
        return Footprint(
            namespaces: rows.map(\.namespace) + standards.map(\.namespace), memoryIDs: rows.map(\.id) + referred,
            standards: standards.map(\.namespace))
    }
}

extension FullImportCommand {
    fileprivate var footprint: Footprint {
        let requests = extras.requests.map(\.pending)
        let actions = requests.map(\.request.action.footprint)
        let filters = extras.subscriptions.compactMap(\.namespaceFilter)
        let ids = (extras.archivedLinks + extras.linkHistory).flatMap(\.ends) + extras.explicitExpiries.map(\.key)
        return merge.rows.footprint
            + Footprint(
                namespaces: requests.map(\.namespace) + actions.flatMap(\.namespaces) + filters,
                memoryIDs: ids + actions.flatMap(\.memoryIDs))
    }
}

extension ImportedLink {
    fileprivate var ends: [String] { [key.sourceID, key.targetID] }
}
