import JSON
import StoreAccess

/// The links between the records of a Claude Code session, which show what a rewind has abandoned.
///
/// Parallel tool calls also branch, so a record is abandoned only if it descends from a prompt that has an alternative.
struct SessionTree {
    private struct Node {
        let parent: Int?
        /// The nearest message or compaction at or above the record. Clients put other records between messages.
        let position: String
    }

    /// A parent always comes before its children.
    private var nodes: [Node] = []
    private var indexByID: [String: Int] = [:]
    /// The prompts that continue from each position.
    private var prompts: [String: [Int]] = [:]
    private var lastMessage: Int?
    /// Whether a record names a parent that the file does not have.
    private(set) var lacksParent = false

    /// - Returns: the record's index, or nil if it has no place in the tree.
    @discardableResult mutating func add(_ record: JSONValue, isPrompt: Bool = false) -> Int? {
        guard let id = record["uuid"]?.stringValue, indexByID[id] == nil, record["parentUuid"] != nil,
            record["isSidechain"] != true
        else { return nil }
        let index = nodes.count
        let parentID = record.firstString("parentUuid", "logicalParentUuid")
        let parent = indexByID[parentID]
        if parent == nil, !parentID.isEmpty { lacksParent = true }
        let above = parent.map { nodes[$0].position } ?? record.string("sessionId") + " " + parentID
        let isMessage = record["message"] != nil && record["isMeta"] != true
        nodes.append(Node(parent: parent, position: isMessage || record["subtype"] == "compact_boundary" ? id : above))
        indexByID[id] = index
        if isMessage { lastMessage = index }
        if isPrompt { prompts[above, default: []].append(index) }
        return index
    }

    /// Of alternative prompts, the one that leads to the last message survives, or else the newest.
    var abandoned: Set<Int> {
        guard let lastMessage, nodes.contains(where: { $0.parent != nil }) else { return [] }
        let path = Set(sequence(first: lastMessage) { nodes[$0].parent })
        var abandoned = Set<Int>()
        for alternatives in prompts.values {
            let survivor = alternatives.last(where: path.contains) ?? alternatives.last
            abandoned.formUnion(alternatives.filter { $0 != survivor })
        }
        for (index, node) in nodes.enumerated() where node.parent.map(abandoned.contains) == true {
            abandoned.insert(index)
        }
        return abandoned
    }
}
