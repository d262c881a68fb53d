import Client
import ClusterTools
import Posix

/// Why a run could not go on: the harness itself failed, or the cluster did not do what the next step needs.
public struct HarnessError: Error, Sendable, CustomStringConvertible {
    public var description: String
    /// The database is at fault: a node that did not come back, a cluster that did not find together.
    public var isFinding: Bool
    public init(_ description: String, isFinding: Bool = false) {
        self.description = description
        self.isFinding = isFinding
    }
    public init(_ error: ToolError) { self.init(error.description) }
}

/// Runs something of `Operations` and names its errors as ours.
func operating<Value>(_ body: () throws(ToolError) -> Value) throws(HarnessError) -> Value {
    do throws(ToolError) { return try body() } catch { throw HarnessError(error) }
}

/// Waits, unless the run is being ended.
/// - Returns: false when it is.
@discardableResult
func pause(_ duration: Duration) async -> Bool {
    do {
        try await Task.sleep(for: duration)
        return true
    } catch {
        return false
    }
}
