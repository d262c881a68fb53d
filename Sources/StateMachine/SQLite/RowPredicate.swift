import CSQLite

/// Exposes an in-memory row predicate to SQL as the function `row_passes(row)`.
///
/// It lets SQLite skip the result columns of rows that do not pass. Ranking a match costs ten times as much as skipping
/// it, and the rank is computed for every result row whether or not it is read. A predicate must not be retained after
/// its query ends.
package final class RowPredicate {
    private var passes: (Int64) -> Bool = { _ in false }

    /// Registers the function with a connection. This object must outlive the connection.
    func register(_ handle: OpaquePointer) -> Int32 {
        sqlite3_create_function_v2(
            handle, "row_passes", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY, Unmanaged.passUnretained(self).toOpaque(),
            { context, _, values in
                guard let test = sqlite3_user_data(context), let row = values?[0] else { return }
                let passes = Unmanaged<RowPredicate>.fromOpaque(test).takeUnretainedValue().passes
                sqlite3_result_int(context, passes(sqlite3_value_int64(row)) ? 1 : 0)
            }, nil, nil, nil)
    }

    /// Makes `row_passes` evaluate `condition` for statements that are stepped within `body`.
    package func with<Result>(
        _ condition: @escaping (Int64) -> Bool, _ body: () throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        let outer = exchange(&passes, with: condition)
        defer { passes = outer }
        return try body()
    }
}
