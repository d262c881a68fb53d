import Client
import ClusterTools
import Posix

/// An error that stops a run: either the harness failed, or the cluster did not do what the next step requires.
public struct HarnessError: Error, Sendable, CustomStringConvertible {
    public var description: String
    /// Whether the database is at fault, for example because a node did not restart or the cluster did not converge.
    public var isFinding: Bool
    public init(_ description: String, isFinding: Bool = false) {
        self.description = description
        self.isFinding = isFinding
    }
    public init(_ error: ToolError) { self.init(error.description) }
}

/// Runs code from `ClusterTools` and converts its errors to `HarnessError`.
func mappingToolErrors<Value>(_ body: () throws(ToolError) -> Value) throws(HarnessError) -> Value {
    do throws(ToolError) { return try body() } catch { throw HarnessError(error) }
}

/// Returns the value or the error of `body`.
func attempt<Value>(_ body: () async throws(HarnessError) -> Value) async -> Result<Value, HarnessError> {
    do throws(HarnessError) { return .success(try await body()) } catch { return .failure(error) }
}

/// Sleeps for the duration, and returns false if the task was cancelled.
@discardableResult
func pause(_ duration: Duration) async -> Bool {
    do {
        try await Task.sleep(for: duration)
        return true
    } catch {
        return false
    }
}
