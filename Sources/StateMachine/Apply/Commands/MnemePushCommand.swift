/// The encoding of a push from another Mneme store. It adds that store's id, and the times at which it removed memories
/// or brought deleted ones back (see `PresenceTime`).
struct MnemePushCommand: CommandDefinition {
    static let number: UInt8 = 80
    static let featureLevel = FeatureLevel.mergeAndAuthFixes

    var push: PushCommand
    init(_ push: PushCommand) { self.push = push }

    func write(to writer: inout ByteWriter) {
        push.write(to: &writer)
        writer.text(push.storeID ?? "")
        writer.bodies(push.removalTimes)
        writer.bodies(push.revivalTimes)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        push = try PushCommand(from: &reader)
        push.storeID = try reader.text("store id")
        push.removalTimes = try reader.bodies("removal times", countMax: CommandLimits.idsMax, as: PresenceTime.self)
        push.revivalTimes = try reader.bodies("revival times", countMax: CommandLimits.idsMax, as: PresenceTime.self)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.push(push) }
}
