// One thing that a peer is told, as the element of a list of `POST /sync/push`.
//
// This file defines the lists, their order and the form of their elements. The form must be one that v0.6.3 accepts,
// because such a peer silently skips a malformed row.

import APICodec
import JSON
import Operations
import StateMachine
import TextFormats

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

package struct PushItem: Hashable, Sendable {
    var list: PushList
    /// The changes that it stands for. If the peer refuses the item, it lacks all of them.
    var changes: [Change]
    /// What the item is known by: the `Idempotency-Key` of v0.6.3.
    var id: String
    /// The element as JSON.
    var json: [UInt8]
    /// The row as peers get it, for an item of `memories`.
    var memory: Memory?
    /// A row as JSON that the same push stores first, so that no store can fetch it in between. An archiving has one if
    /// the peer lacks the memory. A restore at a v0.6.3 node has one and archives it too: that node gives its archived
    /// copy a new time, so an outdated copy would override every other version.
    var precedingRow: [UInt8]?
    /// When the id was deleted, archived or revived.
    var presenceTime: PresenceTime?
    /// The peer may have the memory under a previous title, which a v0.6.3 node cannot change.
    var isOutdatedAtPeer = false

    init(_ list: PushList, _ change: Change, id: String, json: [UInt8]) {
        self.list = list
        changes = [change]
        changes[0].before = nil
        self.id = id
        self.json = json
    }

    /// When the first of its changes arrived here; nil unless all of them came from other stores.
    var relayedAt: Int64? { changes.allSatisfy { $0.origin != nil } ? changes.first?.atNanoseconds : nil }

    func parked(_ reason: String) -> [ParkedItem] {
        changes.map {
            ParkedItem(change: $0.number, kind: $0.kind.name, id: $0.id.isEmpty ? id : $0.id, reason: reason)
        }
    }

    /// Each thing once, in the place of its first item and as its last item has it.
    static func merging(_ items: [PushItem]) -> [PushItem] {
        var merged: [PushItem] = []
        var places: [[UInt8]: Int] = [:]
        for var item in items {
            let key = Array("\(item.list.rawValue) ".utf8) + (item.list == .links ? item.json : Array(item.id.utf8))
            guard let place = places[key] else {
                places[key] = merged.count
                merged.append(item)
                continue
            }
            item.changes = merged[place].changes + item.changes
            item.isOutdatedAtPeer = item.isOutdatedAtPeer || merged[place].isOutdatedAtPeer
            merged[place] = item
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
        var object = JSONObject([
            ("namespace", .string(binding.namespace)), ("standard_id", .string(binding.memoryID)),
            ("updated_at", .string(binding.updatedAt)),
        ])
        if let parent = binding.parent { object["parent_namespace"] = .string(parent) }
        return PushItem(.standards, change, id: binding.namespace, json: JSONValue.object(object).encoded())
    }
}
