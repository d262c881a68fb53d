/// Stores a text unless a current memory already has it, and never replaces another text.
///
/// The title is chosen during apply, because another write could take it between a lookup and a store.
public struct RememberCommand: CommandDefinition {
    static let number: UInt8 = 104
    static let featureLevel = FeatureLevel.history
    /// The priority of a pinned memory. A text that is already known takes no other priority from the command.
    public static let pinnedPriority = 10

    public var store: StoreCommand
    public var caller: String
    /// The id that the pending action gets if the write needs approval.
    public var pendingID: String

    public init(store: StoreCommand, caller: String, pendingID: String) {
        self.store = store
        self.caller = caller
        self.pendingID = pendingID
    }

    package func write(to writer: inout ByteWriter) {
        store.write(to: &writer)
        writer.text(caller)
        writer.text(pendingID)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        store = try StoreCommand(from: &reader)
        caller = try reader.text("caller")
        pendingID = try reader.text("pending id")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        try store.normalizeNamespaces(in: context)
    }

    /// - Returns: `stored`, `promoted` if the memory with this text would have expired, `queued`, or a refusal.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        context.entry.caller = caller
        if let reason = context.denialReason(forWritingIn: store.namespace) { return .denied(reason: reason) }
        let date = context.entry.options.intent?.statedAt
        let (known, freeTitle) =
            if let date { try context.lookUp(store, statedAt: date) } else {
                try context.lookUp(textAndDetailsOf: store)
            }
        if let known {
            // A renewal would date the fact today.
            guard date != nil, store.priority != Self.pinnedPriority else { return try renew(known, in: context) }
            return .stored(id: known.id, version: known.version, created: false)
        }
        if context.intends(.skipsCorrected), let corrected = try context.correctedCopy(of: store) {
            return .stored(id: corrected.id, version: corrected.version, created: false)
        }
        guard let freeTitle else { return .idTaken(id: store.id) }
        var titled = store
        titled.title = freeTitle
        return try perform(.store(titled), in: context)
    }

    /// Ends the memory's expiry. From feature level 13 on, it gets the command's expiry instead, if there is one, and a
    /// new date if the caller may edit it.
    private func renew(_ known: Memory, in context: ApplyContext) throws(StoreError) -> Outcome {
        var store = store
        store.expiresAt = context.expiry(of: known, repeatedBy: store)
        let pins = store.priority == Self.pinnedPriority && known.priority != store.priority
        let isRequired = pins || store.expiresAt != nil
        if context.meta.has(.historyFixes), isRequired || known.expiresAt == nil {
            var update = UpdateCommand(id: known.id, priority: pins ? store.priority : nil, at: store.at)
            update.expiresAt = store.expiresAt
            if known.expiresAt != nil, store.expiresAt == nil {
                update.tier = .long
                update.expiresAt = ""
            }
            // Sending the text again gives the memory a new date.
            if store.expiresAt != nil { update.content = known.content }
            if try context.allowsAtOnce(update, of: known) || isRequired {
                let outcome = try perform(.update(update), in: context)
                guard case .updated(let renewed) = outcome else { return outcome }
                return .stored(id: renewed.id, version: renewed.version, created: false)
            }
        }
        if known.expiresAt == nil { return .stored(id: known.id, version: known.version, created: false) }
        let promotion = PromoteCommand(id: known.id, at: store.at, toNamespace: nil, cloneID: "")
        return try perform(.promote(promotion), in: context)
    }

    private func perform(_ action: GovernedCommand.Action, in context: ApplyContext) throws(StoreError) -> Outcome {
        try context.governed(GovernedCommand(action: action, caller: caller, pendingID: pendingID, at: store.at))
    }
}

extension UpdateCommand {
    /// Whether it confirms the text, as a repeated `remember` does: it sets no field, pins the memory, or sets only the
    /// text and an expiry.
    var restates: Bool {
        self == UpdateCommand(id: id, at: at) || priority == RememberCommand.pinnedPriority
            || content != nil && expiresAt != nil
                && self == UpdateCommand(id: id, content: content, expiresAt: expiresAt, at: at)
    }
}

extension ApplyContext {
    /// Whether an update would succeed, without an approval.
    func allowsAtOnce(_ update: UpdateCommand, of memory: Memory) throws(StoreError) -> Bool {
        guard try evaluate(update, of: memory).decision == .allow else { return false }
        return try refusal(ofDeferring: update, on: memory) == nil
    }
}
