/// Stores several memories in one log entry and one transaction, with one outcome under one idempotency key.
struct StoreBatchCommand: CommandDefinition {
    static let number: UInt8 = 2
    static let featureLevel = FeatureLevel.initial

    var stores: [StoreCommand]
    init(_ stores: [StoreCommand]) { self.stores = stores }

    func write(to writer: inout ByteWriter) { writer.bodies(stores) }
    init(from reader: inout ByteReader) throws(CodecError) {
        stores = try reader.bodies("batch", countMax: CommandLimits.batchMax, as: StoreCommand.self)
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        for index in stores.indices { try stores[index].normalizeNamespaces(in: context) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        // From feature level 3 on, policies apply to batches just as they do to single stores.
        let isGoverned = context.meta.has(.changeStream)
        var outcomes: [Outcome] = []
        outcomes.reserveCapacity(stores.count)
        for store in stores {
            outcomes.append(isGoverned ? try context.storeWithoutQueuing(store) : try context.store(store))
        }
        return .storedBatch(outcomes)
    }
}
