import Client
import Posix

/// Reports a failed request to a node as a failure of the tool that sent it.
extension ToolError {
    /// - Parameter doing: The action that failed, as in "read the status of node 2".
    package init(_ doing: String, _ error: ClientError) { self.init("cannot \(doing): \(error)") }
}
