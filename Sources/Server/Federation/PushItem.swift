import APICodec
import JSON
import MnemeStore
import Operations
import TextFormats

/// The lists of a push request, in the order in which a page of changes is sent. Removals come first, because another
/// memory may have taken the removed memory's title.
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
    // ai-memory v0.6.3 does not know the following lists and ignores them.
    case linkRemovals = "link_removals"
    case linkEnds = "link_ends"
    case aliases = "entity_aliases"
}

/// One element of a push: a memory, link, deletion or other object, with the changes that it represents.
///
/// Elements must have exactly the format that v0.6.3 accepts, because it silently skips a malformed row.
package struct PushItem: Hashable, Sendable {
    /// What a resent standard or clear may replace at a peer that does not order standards.
    enum Replaceable {
        /// The peer may have changed the standard after it received this one, so the two are only compared.
        case nothing
        /// Like `nothing`, but not reported for a peer that denies reads, which no retry could resolve.
        case nothingAfterRename
        /// Only a missing standard, because this store has deleted the peer's row of its memory.
        case absence
        /// The peer has missed the change: it has no standard, or one that the namespace has had here.
        case earlierState
    }

    var list: PushList
    /// The changes that the item represents. If the peer rejects the item, all of them are dead-lettered.
    var changes: [Change]
    /// The item's identifier, which is sent as the `Idempotency-Key`, as in v0.6.3.
    var id: String
    /// The element as JSON.
    var json: [UInt8]
    /// The memory in the form that peers receive. Set only for items of the `memories` list.
    var memory: Memory?
    /// A memory as JSON that is stored first in the same push, so that no other store can pull it in between.
    ///
    /// An archive item has one if the peer lacks the memory. A restore item for a v0.6.3 node has the current row,
    /// which the same push stores, archives and then restores. That node gives a restored row a new timestamp, so
    /// restoring its outdated archived copy would override every other version.
    var precedingRow: [UInt8]?
    /// When the id was deleted, archived or brought back after a removal, or when the standard was set or cleared.
    var presenceTime: PresenceTime?
    var earlierVersions: EarlierVersions?
    /// It stands for a purge, of which only Mneme stores hear.
    var isPurge = false
    /// The peer may have the memory under a previous title, which a v0.6.3 node cannot change.
    var isOutdatedAtPeer = false
    /// Its changes arrived before this node became the leader, so a v0.6.3 node may have deleted the row unnoticed.
    var precedesLeader = false
    /// Set for a standard or clear that a full copy, a retry or a rename sends.
    private(set) var replaceable: Replaceable?

    init(_ list: PushList, _ change: Change, id: String, json: [UInt8]) {
        self.list = list
        changes = [change]
        changes[0].before = nil
        self.id = id
        self.json = json
    }

    /// When the first of its changes arrived here; nil unless all of them came from other stores.
    var relayedAt: Int64? { changes.allSatisfy { $0.origin != nil } ? changes.first?.atNanoseconds : nil }

    /// The change under whose number the links and standards of a replaced row are sent.
    var renameChange: Change? { changes.first { $0.detail == Change.renamed } ?? changes.first }

    var isRelayedRow: Bool { list == .memories && relayedAt != nil }
    var isOfStandard: Bool { list == .standards || list == .clears }

    func resent(replacing replaceable: Replaceable) -> PushItem {
        var item = self
        if isOfStandard { item.replaceable = replaceable }
        return item
    }

    /// Gives an item that is not in the change stream its own change number, under which a rejection is recorded.
    ///
    /// The sequence part is a truncated FNV-1a hash, so it is the same if the item is sent again. The log index stays
    /// that of the item's write, so that a retry of that write learns if the peer rejected the item.
    func withOwnNumber() -> PushItem {
        var item = self
        item.changes[0].number = Self.ownNumber(for: json, inEntryOf: changes[0])
        return item
    }

    static func ownNumber(for bytes: [UInt8], inEntryOf change: Change) -> Int64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return Change.number(
            index: Change.index(ofNumber: change.number), sequence: Int64(hash & (1 << UInt64(Change.sequenceBits) - 1))
        )
    }

    func deadLetters(_ reason: String) -> [DeadLetter] {
        changes.map {
            DeadLetter(change: $0.number, kind: $0.kind.name, id: $0.id.isEmpty ? id : $0.id, reason: reason)
        }
    }

    /// Merges items for the same object. The result has the position of the first item and the content of the last.
    static func merging(_ items: [PushItem]) -> [PushItem] {
        var merged: [PushItem] = []
        var indexes: [[UInt8]: Int] = [:]
        for var item in items {
            let key = Array("\(item.list.rawValue) ".utf8) + (item.list == .links ? item.json : Array(item.id.utf8))
            guard let index = indexes[key] else {
                indexes[key] = merged.count
                merged.append(item)
                continue
            }
            item.changes = merged[index].changes + item.changes
            item.isOutdatedAtPeer = item.isOutdatedAtPeer || merged[index].isOutdatedAtPeer
            merged[index] = item
        }
        return merged
    }

    static func text(_ list: PushList, _ change: Change, _ text: String) -> PushItem {
        PushItem(list, change, id: text, json: JSONValue.string(text).encoded())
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
        let element = standardElement(
            binding.namespace, memoryID: binding.memoryID, parent: binding.parent, updatedAt: binding.updatedAt)
        return PushItem(.standards, change, id: binding.namespace, json: element.encoded())
    }

    static func standardElement(_ namespace: String, memoryID: String, parent: String?, updatedAt: String) -> JSONValue
    {
        var object = JSONObject([
            ("namespace", .string(namespace)), ("standard_id", .string(memoryID)), ("updated_at", .string(updatedAt)),
        ])
        if let parent { object["parent_namespace"] = .string(parent) }
        return .object(object)
    }
}
