/// Records how long claims to leases have gone without renewal, and ends those that have reached their time to live.
///
/// A report names the renewal that it was measured from. It has no effect after a later renewal, so a node that
/// stalled or fell behind cannot end a lease early.
public struct AgeLeasesCommand: CommandDefinition {
    static let number: UInt8 = 101
    static let featureLevel = FeatureLevel.history

    /// A lower bound on the time since one renewal of a claim.
    public struct Report: CommandBody {
        public var number: UInt64
        public var version: UInt64
        public var ageMilliseconds: UInt64

        public init(number: UInt64, version: UInt64, ageMilliseconds: UInt64) {
            self.number = number
            self.version = version
            self.ageMilliseconds = ageMilliseconds
        }

        package func write(to writer: inout ByteWriter) {
            for value in [number, version, ageMilliseconds] { writer.varint(value) }
        }
        package init(from reader: inout ByteReader) throws(CodecError) {
            number = try reader.varint("claim")
            version = try reader.varint("version")
            ageMilliseconds = try reader.varint("age")
        }
    }

    public var reports: [Report]
    public init(reports: [Report]) { self.reports = reports }

    package func write(to writer: inout ByteWriter) { writer.bodies(reports) }
    package init(from reader: inout ByteReader) throws(CodecError) {
        reports = try reader.bodies("reports", countMax: CommandLimits.idsMax, as: Report.self)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        var ended = 0
        for report in reports {
            let found = try context.database.leaseClaims("WHERE number = ?1", [.unsigned(report.number)])
            guard var claim = found.first, claim.version == report.version, context.mayChange(claim.name) else {
                continue
            }
            if report.ageMilliseconds >= claim.ttlMilliseconds {
                try context.remove(claim)
                ended += 1
            } else if report.ageMilliseconds > claim.ageMilliseconds {
                claim.ageMilliseconds = report.ageMilliseconds
                try context.save(claim)
            }
        }
        return .counted(ended)
    }
}
