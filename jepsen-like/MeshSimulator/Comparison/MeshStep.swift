import RaftCore

/// A step in a mesh of three stores. It does not depend on their state, so that two meshes can take the same steps.
enum MeshStep: Sendable {
    case write(Write)
    /// Three seconds pass, and every store pulls from the others.
    case wait
    /// Replaces the current fault.
    case fault(Fault?)

    /// A client's request for the memory of a topic, under the title that its store has for it.
    struct Write: Sendable {
        var kind: Kind
        var store: Int
        var topic: Int
        /// The topic of a link's target.
        var target: Int
        /// False for a write through MCP or the command line, which v0.6.3 keeps to itself.
        var isPushed: Bool

        var topics: [Int] { kind == .link ? [topic, target] : [topic] }
        /// The namespace that a standard is set for. Several topics share one, so that standards replace each other.
        var namespace: String { "team\(topic % 2)" }
    }

    enum Kind: CaseIterable, Sendable {
        case store, bulkStore, edit, rename, delete, archive, link, standard

        var writesText: Bool { [.store, .bulkStore, .edit].contains(self) }
        var removes: Bool { self == .delete || self == .archive }
    }

    enum Fault: Hashable, Sendable {
        case stopped(Int)
        case cut(from: Int, to: Int)
    }

    static let stores = 0..<3
    /// The store that is Mneme in one mesh, and a third v0.6.3 node in the other.
    static let third = 2
    static let topics = 0..<6

    /// Returns random steps. The last ones end all faults and let the stores converge.
    static func plan(seed: UInt64) -> [MeshStep] {
        var random = SplitMix64(seed: seed)
        let hasFaults = random.next(below: 4) > 0
        let kinds = Kind.allCases + [.store, .delete, .link]
        var steps: [MeshStep] = []
        for number in 0..<(20 + random.next(below: 40)) {
            let store = random.next(below: stores.count)
            let isFirst = topics.contains(number)
            switch isFirst ? 0 : random.next(below: hasFaults ? 20 : 16) {
            case 0..<11:
                let topic = isFirst ? number : random.next(below: topics.count)
                let write = Write(
                    kind: isFirst ? .store : kinds[random.next(below: kinds.count)], store: store, topic: topic,
                    target: (topic + 1 + random.next(below: topics.count - 1)) % topics.count,
                    isPushed: store == third || random.next(below: 6) > 0)
                steps.append(.write(write))
            case 11..<16: steps.append(.wait)
            case 16: steps.append(.fault(.stopped(store)))
            case 17: steps.append(.fault(.cut(from: store, to: (store + 1 + random.next(below: 2)) % stores.count)))
            default: steps.append(.fault(nil))
            }
        }
        return steps + [.fault(nil), .wait, .wait, .wait]
    }
}
