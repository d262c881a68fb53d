/// Records how far a node has come in scrubbing erased text from its files, so that every node can tell when an erasure
/// is complete.
public struct ReportScrubCommand: CommandDefinition {
    static let number: UInt8 = 85
    static let featureLevel = FeatureLevel.history
    /// The maximum number of nodes whose reports are stored. The oldest report is evicted first, and a node that is
    /// still a member then repeats it.
    static let nodesMax: Int64 = 256
    /// No member has this id. Its report names the scrub that an erasure on another shard waits for.
    public static var waitingShard: UInt64 { 0 }
    /// No member has this id either. Its report has `finished` 1 while a caller has announced more erasures.
    public static var erasureSeries: UInt64 { .max }

    public var node: UInt64
    public var report: ScrubReport
    public init(node: UInt64, report: ScrubReport) {
        self.node = node
        self.report = report
    }

    package func write(to writer: inout ByteWriter) {
        writer.varint(node)
        writer.varint(report.finished)
        writer.byte(report.stage.rawValue)
        writer.texts(report.setAside)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        node = try reader.varint("node")
        let finished = try reader.varint("finished erasure")
        let raw = try reader.byte("stage")
        guard let stage = ScrubStage(rawValue: raw) else { throw reader.failure("stage: \(raw) is unknown") }
        let setAside = try reader.texts("directories", countMax: ScrubReport.pathsMax, bytesMax: 8_192)
        report = ScrubReport(finished: finished, stage: stage, setAside: setAside)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        try context.put(
            .scrubs,
            [
                .integer(Int64(bitPattern: node)), .integer(Int64(bitPattern: report.finished)),
                .integer(Int64(report.stage.rawValue)), .text(TagsText.encode(report.setAside)),
                .integer(Int64(context.index)),
            ])
        if try context.database.integer("SELECT count(*) FROM scrubs") > Self.nodesMax {
            let oldest = try context.database.integer("SELECT node FROM scrubs ORDER BY entry_index LIMIT 1")
            try context.remove(.scrubs, key: [.integer(oldest)])
        }
        return .counted(1)
    }
}
