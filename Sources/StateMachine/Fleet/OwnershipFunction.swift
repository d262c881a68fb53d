import CSQLite

/// Exposes a shard's ownership to SQL as the function `ownership(namespace)`.
package final class OwnershipFunction {
    package var fleet: FleetState?

    package static func isServed(_ column: String) -> String { "ownership(\(column)) > 0" }
    static func isWritable(_ column: String) -> String { "ownership(\(column)) = 2" }

    /// Registers the function with a connection. This object must outlive the connection.
    func register(_ handle: OpaquePointer) -> Int32 {
        sqlite3_create_function_v2(
            handle, "ownership", 1, SQLITE_UTF8 | SQLITE_DIRECTONLY, Unmanaged.passUnretained(self).toOpaque(),
            { context, _, values in
                guard let function = sqlite3_user_data(context), let value = values?[0] else { return }
                let fleet = Unmanaged<OwnershipFunction>.fromOpaque(function).takeUnretainedValue().fleet
                let namespace = sqlite3_value_text(value).map { String(cString: $0) }
                switch namespace.flatMap({ fleet?.ownership(of: $0) }) ?? .owned {
                case .elsewhere: sqlite3_result_int(context, 0)
                case .frozen: sqlite3_result_int(context, 1)
                case .owned: sqlite3_result_int(context, 2)
                }
            }, nil, nil, nil)
    }
}
