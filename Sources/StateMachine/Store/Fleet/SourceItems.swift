// Reads the rows of an item on the source of a move.

extension Database {
    private static let memorySQL = "SELECT \(MemoryRow.columns) FROM memories WHERE \(ApplyStatements.exactID)"

    func item(_ key: ItemKey) throws(StoreError) -> MovedItem {
        var item = MovedItem(key: key)
        func add(_ selections: [RowSelection], of value: Value) throws(StoreError) {
            for selection in selections {
                item.rows += try rows(selection.rowsSQL, [value]) { MovedItem.Row(selection.table, $0) }
            }
        }
        if key.isVersion {
            item.rows = try historyRows(of: key)
            for (index, row) in item.rows.enumerated() where row.values[ChangeColumns.detail] == .null {
                let kind = ChangeKind(rawValue: .init(clamping: row.values[ChangeColumns.kind].asInteger))
                guard kind != .stored, kind != .restored, row.values[ChangeColumns.origin] != .text(Change.copied)
                else { continue }
                let wasStandard = try clearedStandard(withRemoval: row.values[0].asInteger)
                item.rows[index].values[ChangeColumns.detail] = .text(
                    wasStandard ? Change.wasStandard : Change.wasOrdinary)
            }
            let deleted = Value.integer(Int64(ChangeKind.deleted.rawValue))
            if let index = item.rows.lastIndex(where: { $0.values[ChangeColumns.kind] == deleted }),
                try isErased(key.id)
            {
                item.rows[index].values[ChangeColumns.detail] = .text(Change.wasErased)
            }
        } else if key.kind == .record {
            guard let found = try recordRow(of: key), found.isLive else { return item }
            var record = found.record
            try loadContent(of: &record)
            record.vectors = try ownVectors(record.version)
            item.record = record
            try add(RowSelection.vectors, of: .integer(VectorRow.ofRecord(record.version)))
        } else if key.kind == .live, let live = try row(Self.memorySQL, [.text(key.id)], { MemoryRow($0) }) {
            item.memory = live.memory
            try add(RowSelection.vectors, of: .integer(live.row))
        }
        if !key.isVersion { try add(RowSelection.carried(with: key.kind), of: .text(key.id)) }
        return item
    }
}
