import CSQLite

/// The SQL function `filter_matches(filter, json)`.
///
/// The filter is bound as a pointer, so it is parsed once however many rows and statements it is applied to.
final class FilterFunction {
    private let filter: ValueFilter

    private init(_ filter: ValueFilter) { self.filter = filter }

    /// SQLite keeps the address of a pointer's type name, so the name must be static.
    private static var pointerType: UnsafePointer<CChar> {
        UnsafeRawPointer(("ValueFilter" as StaticString).utf8Start).assumingMemoryBound(to: CChar.self)
    }

    static func register(_ handle: OpaquePointer) -> Int32 {
        sqlite3_create_function_v2(
            handle, "filter_matches", 2, SQLITE_UTF8 | SQLITE_DIRECTONLY, nil,
            { context, _, values in
                guard let values, let bound = sqlite3_value_pointer(values[0], FilterFunction.pointerType) else {
                    return sqlite3_result_error(context, "filter_matches was called without a filter", -1)
                }
                let start = sqlite3_value_blob(values[1])
                let json = UnsafeRawBufferPointer(
                    start: start, count: start == nil ? 0 : Int(sqlite3_value_bytes(values[1])))
                let filter = Unmanaged<FilterFunction>.fromOpaque(bound).takeUnretainedValue().filter
                sqlite3_result_int(context, filter.matches(json) ? 1 : 0)
            }, nil, nil, nil)
    }

    static func bind(_ filter: ValueFilter, to statement: OpaquePointer, at position: Int32) -> Int32 {
        let retained = Unmanaged.passRetained(FilterFunction(filter)).toOpaque()
        return sqlite3_bind_pointer(statement, position, retained, pointerType) { bound in
            if let bound { Unmanaged<FilterFunction>.fromOpaque(bound).release() }
        }
    }
}
