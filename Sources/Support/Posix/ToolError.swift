/// What went wrong while running processes or checking them, in words for the person at the terminal.
public struct ToolError: Error, Hashable, Sendable, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }

    /// - Parameter doing: what was being done, as in "read the status of node 2".
    package init(_ doing: String, errno code: CInt) { description = "cannot \(doing): \(SystemText.error(code))" }
}
