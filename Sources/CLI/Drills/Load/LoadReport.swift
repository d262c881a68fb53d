import JSON

/// The throughput, latencies and errors of a load run.
///
/// Its JSON has the same shape as that of the etcd load generator in bench/etcd, so that the two can be compared.
public struct LoadReport: Hashable, Sendable {
    public var operation: LoadOperation
    public var clients: Int
    public var sizeBytes: Int
    /// Operations that succeeded within the measured time.
    public var operations: UInt64
    /// Operations that failed within the measured time: a lost connection, a timeout or a status other than 2xx.
    public var errors: UInt64
    public var perSecond: Double
    public var p50Microseconds: UInt64
    public var p99Microseconds: UInt64
    public var p999Microseconds: UInt64
    public var firstError: String?

    /// The report as one line of JSON.
    public var jsonLine: String {
        var writer = JSONWriter(capacity: 256)
        writer.beginObject()
        writer.key("system")
        writer.string("mneme")
        writer.key("op")
        writer.string(operation.rawValue)
        writer.key("clients")
        writer.integer(clients)
        writer.key("size")
        writer.integer(sizeBytes)
        writer.key("ops")
        writer.integer(operations)
        writer.key("errors")
        writer.integer(errors)
        writer.key("per_second")
        writer.double((perSecond * 10).rounded() / 10)
        writer.key("p50_us")
        writer.integer(p50Microseconds)
        writer.key("p99_us")
        writer.integer(p99Microseconds)
        writer.key("p999_us")
        writer.integer(p999Microseconds)
        if let firstError {
            writer.key("first_error")
            writer.string(firstError)
        }
        writer.endObject()
        return String(decoding: writer.bytes, as: UTF8.self)
    }
}
