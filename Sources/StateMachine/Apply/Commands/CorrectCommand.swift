/// Stores a new memory next to an existing one, and links it as that memory's successor. Both happen or neither.
///
/// The correction displaces the memory in recall, so policies treat it as a store that overwrites the memory.
public struct CorrectCommand: CommandDefinition {
    static let number: UInt8 = 103
    static let featureLevel = FeatureLevel.history
    /// The number of Unicode scalars kept of a title that needs a suffix.
    private static let titleScalarsMax = 200

    /// The memory to supersede.
    public var id: String
    /// The correction. Its namespace is ignored.
    public var store: StoreCommand
    public var caller: String

    public init(id: String, store: StoreCommand, caller: String) {
        self.id = id
        self.store = store
        self.caller = caller
    }

    func write(to writer: inout ByteWriter) {
        writer.text(id)
        store.write(to: &writer)
        writer.text(caller)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        store = try StoreCommand(from: &reader)
        caller = try reader.text("caller")
    }

    /// - Returns: `updated` with the new memory, or a refusal.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        context.caller = caller
        guard let old = try context.visibleMemory(id: id)?.memory, try !context.isExpired(old, at: store.at) else {
            return .notFound
        }
        var store = self.store
        store.namespace = old.namespace
        // A store under a title that is in use would replace that memory's text.
        if try context.titleHolder(store.namespace, store.title, at: store.at) != nil {
            store.title = "\(String(store.title.unicodeScalars.prefix(Self.titleScalarsMax))) (\(store.id))"
        }
        if let refusal = try refusal(of: store, over: old, in: context) { return refusal }
        let outcome = try context.storeAndNotify(store, caller: caller)
        guard case .stored(let newID, _, _) = outcome else { return outcome }
        let key = LinkKey(sourceID: newID, targetID: old.id, relation: SuccessorChains.relation)
        _ = try context.link(LinkCommand(key: key, at: store.at))
        return try context.memory(id: newID).map { .updated($0.memory) } ?? outcome
    }

    private func refusal(
        of store: StoreCommand, over old: Memory, in context: ApplyContext
    ) throws(StoreError) -> Outcome? {
        let decision = try context.evaluate(store, in: store.namespace, by: caller)
            .and(context.evaluate(overwriting: old, by: caller))
        if decision.needsApproval {
            return .denied(
                reason: "governance: this needs approval, which a correction cannot wait for; update the memory instead"
            )
        }
        if let refusal = decision.refusal { return refusal }
        if let refusal = try context.refusal(ofSigning: store, isSent: true) { return refusal }
        if try context.titleHolder(store.namespace, store.title, at: store.at) != nil { return .idTaken(id: store.id) }
        // A second correction of one memory would leave two current versions.
        var visibility = VisibilityScope()
        if let position = context.options.viewingNamespace {
            visibility.viewingNamespace = try context.storedSpelling(position)
        }
        var chains = try SuccessorChains(context.database, visibility: visibility, now: store.at)
        return try chains.chain(after: old).last.map { .refused(.superseded, detail: $0.id) }
    }
}
