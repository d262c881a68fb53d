import HistoryCheckers

/// One promise that `LyingProxy` breaks. The checker of that kind of change must report it.
public struct Lie: Hashable, Sendable {
    /// What happens to a change.
    enum Action: String, CaseIterable {
        /// An addition is acknowledged and never forwarded.
        case dropped
        /// An addition is forwarded with other contents.
        case altered
        /// An addition is forwarded, and then refused with a 503 that says that nothing was written.
        case refused
        /// A removal or rejection is acknowledged at once, and forwarded a second later.
        case delayed
        /// An addition takes effect again after the next change of its object.
        case repeated
        /// The object that has been unchanged for longest disappears.
        case lost
        /// The object that has been removed or decided for longest comes back.
        case revived

        /// Whether it affects a single object in a run.
        var isOnce: Bool { self == .lost || self == .revived }
    }

    public let kind: ChangeKind
    let action: Action
    /// Whether only one change in `rareInterval` is affected, instead of all.
    let isRare: Bool
    static let rareInterval = 8

    /// The name on the command line, such as `links-dropped-rarely`.
    public var name: String { "\(kind.rawValue)-\(action.rawValue)" + (isRare ? "-rarely" : "") }

    /// Every lie that the proxy can tell.
    public static let all = ChangeKind.allCases.flatMap { kind in
        Action.allCases.flatMap { action in
            (action.isOnce ? [false] : [false, true]).map { Lie(kind: kind, action: action, isRare: $0) }
        }
    }
}
