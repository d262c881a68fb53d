// Decodes the rows of the change stream, and finds its two ends.

extension Database {
    /// Returns an SQL expression for the number after which no change is missing.
    package func streamStartSQL(includingRecords: Bool) -> String {
        guard includingRecords, has(.records) else { return Table.streamStartSQL }
        return "max(\(Table.streamStartSQL), (SELECT number FROM record_changes_removed))"
    }

    /// Returns the number of the newest change ever made.
    package func lastChangeNumber() throws(StoreError) -> Int64 {
        try integer(
            "SELECT max(coalesce((SELECT max(number) FROM changes), 0), \(streamStartSQL(includingRecords: true)))")
    }
}

extension Change {
    /// Reads the current row of a statement that selected `Database.changeColumns`.
    package init(_ statement: Statement) throws(StoreError) {
        let raw = statement.int64(2)
        guard let kind = ChangeKind(rawValue: UInt8(truncatingIfNeeded: raw)) else {
            throw StoreError(doing: "read change \(statement.int64(0))", message: "unknown change kind \(raw)")
        }
        number = statement.int64(0)
        atNanoseconds = statement.int64(1)
        self.kind = kind
        agentID = statement.optionalText(3)
        origin = statement.optionalText(4)
        id = statement.text(5)
        other = statement.optionalText(6)
        detail = statement.optionalText(7)
        title = statement.optionalText(9)
        place = Place(statement, at: 10)
        otherPlace = Place(statement, at: 12)
        if !statement.isNull(14) { clockVersion = UInt64(bitPattern: statement.int64(14)) }
        let bytes = statement.blob(8)
        guard !bytes.isEmpty else { return }
        do throws(CodecError) { before = try Self.memory(before: bytes) } catch {
            throw StoreError(doing: "read change \(number)", message: "the previous memory cannot be decoded: \(error)")
        }
    }

    /// Decodes the column `before`.
    package static func memory(before bytes: [UInt8]) throws(CodecError) -> Memory {
        var reader = ByteReader(bytes)
        return try OutcomeCodec.readMemory(from: &reader)
    }
}
