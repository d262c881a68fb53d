/// Stores several memories in one log entry and one transaction, with one outcome under one idempotency key.
struct StoreBatchCommand: CommandDefinition {
    static let number: UInt8 = 2
    static let featureLevel = FeatureLevel.founding

    var stores: [StoreCommand]
    init(_ stores: [StoreCommand]) { self.stores = stores }

    func write(to writer: inout ByteWriter) { writer.bodies(stores) }
    init(from reader: inout ByteReader) throws(CodecError) {
        stores = try reader.bodies("batch", countMax: CommandLimits.batchMax, as: StoreCommand.self)
    }

    mutating func spellNamespaces(in context: ApplyContext) throws(StoreError) {
        for index in stores.indices { try stores[index].spellNamespaces(in: context) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        // From feature level 3 on, policies apply to batches just as they do to single stores.
        let isGoverned = context.meta.keepsPromises
        var outcomes: [Outcome] = []
        outcomes.reserveCapacity(stores.count)
        for store in stores {
            outcomes.append(isGoverned ? try context.storeUngoverned(store) : try context.store(store))
        }
        return .storedBatch(outcomes)
    }
}
