/// Restarts the time to live of records that were read. A record that has expired or been replaced since is skipped,
/// so a renewal never brings one back and may be repeated.
public struct RenewRecordsCommand: CommandDefinition {
    static let number: UInt8 = 111
    static let featureLevel = FeatureLevel.records

    public var versions: [Int64]
    public init(versions: [Int64]) { self.versions = versions }

    package func write(to writer: inout ByteWriter) {
        writer.varint(UInt64(versions.count))
        for version in versions { writer.signed(version) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        versions = []
        for _ in 0..<(try reader.length("versions", max: RecordLimits.countMax)) {
            versions.append(try reader.signed("version"))
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        var count = 0
        for version in versions {
            guard let record = try context.database.record(version: version, at: context.entry.time),
                let ttl = record.ttlNanoseconds, context.mayChange(record.space.namespace)
            else { continue }
            let expiry = StoredRecord.expiry(of: ttl, from: context.entry.time)
            guard expiry > record.expiresNanoseconds ?? .max else { continue }
            try context.update(.recordExpiries, [.integer(version), .integer(expiry)])
            count += 1
        }
        return .counted(count)
    }
}
