/// An error from running or checking processes, with a message for the user at the terminal.
public struct ToolError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }

    /// Creates the error for a failed system call.
    /// - Parameter action: The action that failed, such as "read the status of node 2".
    package init(_ action: String, errno code: CInt) { description = "cannot \(action): \(SystemText.error(code))" }
}
