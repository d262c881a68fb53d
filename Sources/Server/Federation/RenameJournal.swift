import JSON
import LegacySync
import MnemeStore
import Service

/// Keeps the links and standards that a v0.6.3 node deletes with a row, until the renamed row has them again.
///
/// The node may be their only holder, since it gives up on a failed push. Each is therefore committed as a dead
/// letter before the deletion, and removed once the node has accepted it. Any leader can finish the rename.
///
/// v0.6.3 cannot list its standards. The journal reads those of the memory's old and new namespace, of the namespaces
/// whose standard it is here, and of all that these inherit from. For a memory with a policy, it reads every namespace
/// that has memories, with one request each, and later pushes wait. A namespace with a `/` gets the parent that it has
/// here. A node that denies reads gets this store's standards.
struct RenameJournal: Sendable {
    private static let unreadable = PushRejection.error(
        "no read of the memory's links and standards, so the rename is postponed")
    private static let full = PushRejection.error(
        "with more links and standards than can be recorded, so the rename is postponed")

    let peer: PeerContext
    let filter: StandardFilter
    private var lookup: PeerLookup { filter.lookup }

    /// Records what depends on the node's rows of these memories.
    /// - Returns: The items whose rows can now be deleted, and dead letters for those that could not be recorded. The
    ///   node has no row under another title for the remaining items.
    func save(_ items: [PushItem]) async throws(PeerFailure) -> (outdated: [PushItem], refused: [DeadLetter]) {
        guard !items.isEmpty else { return ([], []) }
        let stored = try await deadLetters()
        var taken = Dictionary(stored.map { ($0.change, $0) }) { first, _ in first }
        var standards: [String: [PeerLookup.Standard]] = [:]
        var outdated: [PushItem] = []
        var refused: [DeadLetter] = []
        for item in items {
            let elements: [JSONValue]?
            do throws(PeerLookup.Failure) { elements = try await dependents(of: item, &standards) } catch {
                if case .peer(let failure) = error { throw failure }
                // Renames can depend on each other, as in a swap of titles, so all of them wait.
                return ([], items.flatMap { $0.deadLetters(Self.unreadable.storedText) })
            }
            guard let elements, let change = item.renameChange else { continue }
            // Further dead letters would evict the oldest.
            guard elements.isEmpty || taken.count + elements.count <= DeadLetter.perPeerMax else {
                refused += item.deadLetters(Self.full.storedText)
                continue
            }
            for element in elements {
                let reason = PushRejection.awaitsRename(json: element.text).storedText
                let number = PushItem.ownNumber(for: Array((item.id + reason).utf8), inEntryOf: change)
                var entry = DeadLetter(change: number, kind: ChangeKind.stored.name, id: item.id, reason: reason)
                while taken[entry.change, default: entry] != entry { entry.change += 1 }
                taken[entry.change] = entry
            }
            outdated.append(item)
        }
        let added = Set(taken.values).subtracting(stored).sorted { $0.change < $1.change }
        try await commit(added) { .init(address: peer.address, deadLetters: $0) }
        return (outdated, refused)
    }

    /// Sends the recorded links and standards of these memories, whose new rows the node has been sent.
    /// - Returns: The namespaces of those standards, and the entries that the node has not accepted, each with its
    ///   rejection as a dead letter of the rename.
    func restore(_ memories: [PushItem]) async throws(PeerFailure) -> (namespaces: Set<String>, remaining: [DeadLetter])
    {
        let renames = Dictionary(grouping: memories, by: \.id)
        let entries = try await deadLetters().filter { renames[$0.id] != nil && $0.journalElement != nil }
        guard !entries.isEmpty else { return ([], []) }
        let items = try await peer.read { (reader) throws(StoreError) in try reader.pushItems(journaled: entries) }
        let rejections = Dictionary(grouping: try await filter.deliver(items), by: \.change)
        var remaining: [DeadLetter] = []
        for entry in entries {
            guard let reason = rejections[entry.change]?.first?.reason, try await !isLinkToRemovedMemory(entry) else {
                continue
            }
            remaining.append(entry)
            if let rename = renames[entry.id]?.first?.renameChange {
                remaining.append(
                    DeadLetter(change: rename.number, kind: rename.kind.name, id: entry.id, reason: reason))
            }
        }
        let finished = Set(entries).subtracting(remaining).map(\.change).sorted()
        try await commit(finished) { .init(address: peer.address, resolved: $0) }
        return (Set(items.filter(\.isOfStandard).map(\.id)), remaining)
    }

    /// Returns the node's standards of a memory, and those of its links that this store lacks, as elements of a push.
    /// - Parameter standards: The responses so far, by the namespace that was requested.
    /// - Returns: nil if the node has no row under another title.
    private func dependents(
        of item: PushItem, _ standards: inout [String: [PeerLookup.Standard]]
    ) async throws(PeerLookup.Failure) -> [JSONValue]? {
        guard let memory = item.memory else { return nil }
        // An archiving or deletion that the node has missed would have removed the links and standards too.
        if item.changes.contains(where: { $0.kind == .archived || $0.kind == .deleted }) { return [] }
        let own: (bindings: [StandardBinding], links: Set<[String?]>)
        do throws(PeerFailure) {
            own = try await peer.read { (reader) throws(StoreError) in
                let links = try reader.links(of: item.id).map { [$0.sourceID, $0.targetID, $0.relation] as [String?] }
                return (try reader.standardBindings(ofMemory: item.id), Set(links))
            }
        } catch {
            throw .peer(error)
        }
        var namespaces = Set(own.bindings.map(\.namespace) + [memory.namespace])
        var links: [JSONValue] = []
        do throws(PeerLookup.Failure) {
            // The row is read last: its old title proves that no other store had deleted it with its standards.
            repeat {
                for name in namespaces.sorted() where standards[name] == nil {
                    standards[name] = try await lookup.inheritedStandards(of: name)
                }
                guard let row = try await lookup.row(id: item.id), !row.hasTitle(of: memory) else { return nil }
                links = row.links
                namespaces.insert(row.namespace)
                if row.hasPolicy { namespaces.formUnion(try await lookup.namespaces()) }
            } while namespaces.contains(where: { standards[$0] == nil })
        } catch {
            guard case .denied = error else { throw error }
            return own.bindings.map { element($0.namespace, memory, parent: $0.parent) }
        }
        var bound: [String: JSONValue] = [:]
        for standard in namespaces.sorted().flatMap({ standards[$0] ?? [] }) where standard.memoryID == item.id {
            let name = standard.namespace
            let ownParent = own.bindings.first { $0.namespace == name }?.parent
            let parent = standard.parent ?? (name.contains("/") || ownParent == "*" ? ownParent : nil)
            bound[name] = element(name, memory, parent: parent)
        }
        return bound.sorted { $0.key < $1.key }.map(\.value)
            + links.filter { link in
                !own.links.contains(["source_id", "target_id", "relation"].map { link[$0]?.stringValue })
            }
    }

    private func element(_ namespace: String, _ memory: Memory, parent: String?) -> JSONValue {
        PushItem.standardElement(namespace, memoryID: memory.id, parent: parent, updatedAt: memory.createdAt)
    }

    /// Whether the entry is a link whose other memory neither store has any more.
    private func isLinkToRemovedMemory(_ entry: DeadLetter) async throws(PeerFailure) -> Bool {
        let ends = ["source_id", "target_id"].compactMap { entry.journalElement?[$0]?.stringValue }
        guard let other = ends.first(where: { $0 != entry.id }),
            try await peer.read({ (reader) throws(StoreError) in try reader.memory(id: other) }) == nil
        else { return false }
        do throws(PeerLookup.Failure) { return try await lookup.row(id: other) == nil } catch {
            if case .peer(let failure) = error { throw failure }
            return false
        }
    }

    private func deadLetters() async throws(PeerFailure) -> [DeadLetter] {
        try await peer.read { (reader) throws(StoreError) in
            try reader.deadLetters(of: peer.address, limit: DeadLetter.perPeerMax)
        }
    }

    private func commit<Element>(
        _ elements: [Element], as update: ([Element]) -> RecordProgressCommand.PeerUpdate
    ) async throws(PeerFailure) {
        let batches = SyncProtocol.batches(of: elements, countMax: CommandLimits.batchMax) { _ in 0 }
        for batch in batches {
            let now = peer.nowNanoseconds()
            let command = RecordProgressCommand(peers: [update(batch)], at: Timestamp.text(nanoseconds: now))
            do throws(ServiceError) {
                try await peer.service.commit(.recordProgress(command), atNanoseconds: now)
            } catch {
                throw PeerFailure(description: "cannot record the peer's links and standards: \(error)")
            }
        }
    }
}

extension DeadLetter {
    /// The link or standard, if this is an entry of `RenameJournal`.
    var journalElement: JSONValue? {
        guard case .awaitsRename(let json) = PushRejection(self) else { return nil }
        // Only the journal writes this reason, and always with valid JSON.
        do throws(JSONError) { return try JSONValue.parse(Array(json.utf8)) } catch { return nil }
    }
}

extension PeerLookup.Row {
    fileprivate func hasTitle(of memory: Memory) -> Bool {
        title.utf8.elementsEqual(memory.title.utf8) && namespace.utf8.elementsEqual(memory.namespace.utf8)
    }
}

extension StoreReader {
    /// Converts journal entries to items, apart from standards that were cleared or replaced here after the rename.
    fileprivate func pushItems(journaled entries: [DeadLetter]) throws(StoreError) -> [PushItem] {
        var items: [PushItem] = []
        for entry in entries {
            guard let element = entry.journalElement else { continue }
            let change = Change(number: entry.change, kind: .stored, id: entry.id)
            guard let namespace = element["namespace"]?.stringValue else {
                let ends = ["source_id", "target_id"].compactMap { element[$0]?.stringValue }
                items.append(PushItem(.links, change, id: ends.joined(separator: "\u{2192}"), json: element.encoded()))
                continue
            }
            // Another store's new standard is not relayed, so the node may have nothing but the recorded one.
            let isRemote = try lastOrigin(of: Change(number: entry.change, kind: .standardSet, id: namespace)) != nil
            let set = isRemote ? nil : try lastStandardChange(.standardSet, of: namespace)
            let cleared = try lastStandardChange(.standardCleared, of: namespace)
            if max(set ?? 0, cleared ?? 0) > entry.change,
                try !isStandard(entry.id, of: namespace), try wasEverStandard(entry.id, of: namespace)
            {
                continue
            }
            items.append(
                PushItem(.standards, change, id: namespace, json: element.encoded()).resent(replacing: .absence))
        }
        return items
    }
}
