import CSQLite

/// A condition on rows that SQL can ask for, though only memory knows it: `row_passes(row)`.
///
/// The function spares SQLite the columns of rows that do not pass: the rank of a match costs ten times as much as
/// passing over it, and is computed for every row of a result, read or not. A condition must not be kept longer than
/// the query that it was made for.
final class RowTest {
    private var passes: (Int64) -> Bool = { _ in false }

    /// Makes the function known to a connection, which this object has to outlive.
    func register(_ handle: OpaquePointer) -> Int32 {
        sqlite3_create_function_v2(
            handle, "row_passes", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY, Unmanaged.passUnretained(self).toOpaque(),
            { context, _, values in
                guard let test = sqlite3_user_data(context), let row = values?[0] else { return }
                let passes = Unmanaged<RowTest>.fromOpaque(test).takeUnretainedValue().passes
                sqlite3_result_int(context, passes(sqlite3_value_int64(row)) ? 1 : 0)
            }, nil, nil, nil)
    }

    /// Statements that are stepped within `body` ask `condition`.
    func with<Result>(
        _ condition: @escaping (Int64) -> Bool, _ body: () throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        passes = condition
        defer { passes = { _ in false } }
        return try body()
    }
}
