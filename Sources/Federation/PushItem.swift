/// One thing that a peer is told, as the element of a list of `POST /sync/push`.
///
/// This file defines the lists, their order and the form of their elements. The form must be one that v0.6.3 accepts,
/// because such a peer silently skips a malformed row.
import Intake
import JSON
import Operations
import StateMachine

/// The lists of a push, in the order in which one page of changes is told. What leaves goes first: its title may belong to
/// something else by now.
enum PushList: String, CaseIterable, Sendable {
    case deletions
    case archives
    case restores
    case memories
    case links
    case pendings
    case decisions = "pending_decisions"
    case standards = "namespace_meta"
    case clears = "namespace_meta_clears"
    // Passed over by v0.6.3, which has no words for them.
    case linkRemovals = "link_removals"
    case linkEnds = "link_ends"
    case aliases = "entity_aliases"
}

struct PushItem: Hashable, Sendable {
    var list: PushList
    /// Number of the change that it comes from.
    var change: Int64
    var kind: ChangeKind
    /// What the item is known by: the `Idempotency-Key` of v0.6.3.
    var id: String
    /// The element as JSON.
    var json: [UInt8]
    /// A memory that got another title or namespace: v0.6.3 skips it as long as it has the old one.
    var isRenamed = false

    init(_ list: PushList, _ change: Change, id: String, json: [UInt8]) {
        self.list = list
        self.change = change.number
        kind = change.kind
        self.id = id
        self.json = json
    }

    static func text(_ list: PushList, _ change: Change, _ text: String) -> PushItem {
        PushItem(list, change, id: text, json: JSONValue.string(text).encoded())
    }

    static func memory(_ memory: Memory, _ change: Change, isRenamed: Bool = false) -> PushItem {
        var item = PushItem(.memories, change, id: memory.id, json: memory.forPeers.json)
        item.isRenamed = isRenamed
        return item
    }

    static func link(_ link: LinkRow, _ change: Change) -> PushItem {
        var key = link.key
        if !Validation.relations.contains(key.relation) { key.relation = "related_to" }
        let json: JSONValue = [
            "created_at": .string(link.createdAt), "relation": .string(key.relation),
            "source_id": .string(key.sourceID), "target_id": .string(key.targetID),
        ]
        return PushItem(.links, change, id: "\(key.sourceID)\u{2192}\(key.targetID)", json: json.encoded())
    }

    static func pending(_ action: PendingAction, _ change: Change) -> PushItem {
        var writer = JSONWriter(capacity: 1_024)
        writer.pendingAction(action)
        return PushItem(.pendings, change, id: action.id, json: writer.bytes)
    }

    static func standard(_ binding: StandardBinding, _ change: Change) -> PushItem {
        var object = JSONObject([
            ("namespace", .string(binding.namespace)), ("standard_id", .string(binding.memoryID)),
            ("updated_at", .string(binding.updatedAt)),
        ])
        if let parent = binding.parent { object["parent_namespace"] = .string(parent) }
        return PushItem(.standards, change, id: binding.namespace, json: JSONValue.object(object).encoded())
    }
}

extension StoreReader {
    /// What a page of changes comes to for one peer: each thing once, as it is now.
    /// - Parameter address: of the peer; it is not told what it told us.
    func pushItems(_ changes: [Change], for address: String) throws(StoreError) -> [PushItem] {
        var items: [PushItem] = []
        var told: Set<[UInt8]> = []
        let renamed = Set(changes.filter { $0.detail == Change.renamed }.map { Array($0.id.utf8) })
        for change in changes where change.origin != address {
            for item in try pushItems(change, isRenamed: renamed.contains(Array(change.id.utf8))) {
                let key = Array("\(item.list.rawValue) ".utf8) + (item.list == .links ? item.json : Array(item.id.utf8))
                if told.insert(key).inserted { items.append(item) }
            }
        }
        return items
    }

    private func pushItems(_ change: Change, isRenamed: Bool) throws(StoreError) -> [PushItem] {
        // What another store told is its own to tell; memories and deletions are passed on all the same, as it does no harm
        // to hear of them twice, and their teller may be gone.
        let isOurs = change.origin == nil
        switch change.kind {
        case .stored, .restored:
            guard let memory = try memory(id: change.id) else { return [] }
            // What a peer restores may have the name from before it was archived.
            let item = PushItem.memory(memory, change, isRenamed: isRenamed || change.kind == .restored)
            // The peer gives a restored row its own time, which would hide what was changed here since.
            let isUntouched = memory.version == Change.index(ofNumber: change.number)
            guard change.kind == .restored, isOurs, isUntouched else { return [item] }
            return [.text(.restores, change, change.id), item]
        case .deleted:
            return try memory(id: change.id) == nil ? [.text(.deletions, change, change.id)] : []
        case .archived:
            guard isOurs, try memory(id: change.id) == nil else { return [] }
            // Under another store's id there is nothing in the archive here.
            if change.detail != Change.otherID, try !isArchived(change.id) { return [] }
            return [.text(.archives, change, change.id)]
        default: return isOurs ? try pushItemsOfOurs(change) : []
        }
    }

    private func pushItemsOfOurs(_ change: Change) throws(StoreError) -> [PushItem] {
        let key = LinkKey(sourceID: change.id, targetID: change.other ?? "", relation: change.detail ?? "")
        switch change.kind {
        case .linked: return try link(key).map { [.link($0, change)] } ?? []
        case .unlinked:
            return try link(key) == nil ? [PushItem(.linkRemovals, change, id: key.text, json: key.json.encoded())] : []
        case .invalidated:
            guard let link = try link(key) else { return [] }
            var object = key.json
            object["valid_until"] = .string(link.validUntil ?? LinkKey.openEnd)
            return [PushItem(.linkEnds, change, id: key.text, json: JSONValue.object(object).encoded())]
        case .queued:
            return try pendingAction(id: change.id).map { [.pending($0, change)] } ?? []
        case .decided:
            // Whoever hears of a decision alone carries it out, as something new of its own, and would hide what was done to
            // it here since. So it hears first that the action is closed; what came of it is told as what it is.
            guard let action = try pendingAction(id: change.id) else { return [] }
            let json: JSONValue = [
                "approved": .bool(change.detail == "approved"), "decider": .string(change.agentID ?? "anonymous"),
                "id": .string(change.id),
            ]
            return [.pending(action, change), PushItem(.decisions, change, id: change.id, json: json.encoded())]
        case .standardSet: return try standardBinding(of: change.id).map { [.standard($0, change)] } ?? []
        case .standardCleared:
            return try standardBinding(of: change.id) == nil ? [.text(.clears, change, change.id)] : []
        case .aliased:
            let json: JSONValue = [
                "alias": .string(change.other ?? ""),
                "created_at": .string(Timestamp.text(nanoseconds: change.atNanoseconds)),
                "entity_id": .string(change.id),
            ]
            return [PushItem(.aliases, change, id: "\(change.id) \(change.other ?? "")", json: json.encoded())]
        // Each store collects, purges and counts votes by itself.
        case .expired, .purged, .key, .signer, .voted, .stored, .restored, .deleted, .archived: return []
        }
    }
}

extension LinkKey {
    fileprivate var text: String { "\(sourceID) \(targetID) \(relation)" }
    fileprivate var json: JSONObject {
        JSONObject([
            ("relation", .string(relation)), ("source_id", .string(sourceID)), ("target_id", .string(targetID)),
        ])
    }
}

extension JSONObject {
    fileprivate func encoded() -> [UInt8] { JSONValue.object(self).encoded() }
}
