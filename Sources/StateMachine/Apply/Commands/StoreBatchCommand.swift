/// This command stores several memories with one entry, one transaction and one outcome under its idempotency key.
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
        for place in stores.indices { try stores[place].spellNamespaces(in: context) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        // A policy holds for many memories at once as it does for one.
        let isGoverned = context.meta.keepsPromises
        var outcomes: [Outcome] = []
        outcomes.reserveCapacity(stores.count)
        for store in stores {
            outcomes.append(isGoverned ? try context.storeUngoverned(store) : try context.store(store))
        }
        return .storedBatch(outcomes)
    }
}
