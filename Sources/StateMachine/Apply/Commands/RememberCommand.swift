/// Stores a text unless a current memory already has it, and never replaces another text.
///
/// The title is chosen during apply, because another write could take it between a lookup and a store.
public struct RememberCommand: CommandDefinition {
    static let number: UInt8 = 104
    static let featureLevel = FeatureLevel.history
    /// The numbers that are appended to a title that is in use. The id is appended if those titles are in use too.
    private static let titleNumbers = 2...9

    public var store: StoreCommand
    public var caller: String
    /// The id that the pending action gets if the write needs approval.
    public var pendingID: String

    public init(store: StoreCommand, caller: String, pendingID: String) {
        self.store = store
        self.caller = caller
        self.pendingID = pendingID
    }

    func write(to writer: inout ByteWriter) {
        store.write(to: &writer)
        writer.text(caller)
        writer.text(pendingID)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        store = try StoreCommand(from: &reader)
        caller = try reader.text("caller")
        pendingID = try reader.text("pending id")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        try store.normalizeNamespaces(in: context)
    }

    /// - Returns: `stored`, `promoted` if the memory with this text would have expired, `queued`, or a refusal.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        context.caller = caller
        if let reason = context.denialReason(forWritingIn: store.namespace) { return .denied(reason: reason) }
        var freeTitle: String?
        for suffix in [""] + Self.titleNumbers.map({ " (\($0))" }) + [" (\(store.id))"] {
            guard let holder = try context.titleHolder(store.namespace, store.title + suffix, at: store.at) else {
                freeTitle = freeTitle ?? store.title + suffix
                continue
            }
            guard let known = try current(holder, in: context), known.content.hasSameBytes(as: store.content) else {
                continue
            }
            if known.expiresAt == nil { return .stored(id: known.id, version: known.version, created: false) }
            let promotion = PromoteCommand(id: known.id, at: store.at, toNamespace: nil, cloneID: "")
            return try perform(.promote(promotion), in: context)
        }
        guard let freeTitle else { return .idTaken(id: store.id) }
        var titled = store
        titled.title = freeTitle
        return try perform(.store(titled), in: context)
    }

    private func perform(_ action: GovernedCommand.Action, in context: ApplyContext) throws(StoreError) -> Outcome {
        try context.governed(GovernedCommand(action: action, caller: caller, pendingID: pendingID, at: store.at))
    }

    /// Returns the memory or its last successor, or nil if the caller cannot see it.
    private func current(_ memory: Memory, in context: ApplyContext) throws(StoreError) -> Memory? {
        var chains = try SuccessorChains(context.database, visibility: VisibilityScope(), now: store.at)
        return try context.visibleMemory(id: chains.chain(after: memory).last?.id ?? memory.id)?.memory
    }
}
