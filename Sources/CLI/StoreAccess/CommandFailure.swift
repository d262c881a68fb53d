/// An error whose description is printed to standard error without a prefix.
public struct CommandFailure: Error, Sendable, CustomStringConvertible {
    public var description: String
    public var code: Int32
    /// For a usage error: the command and the bare message, which `mneme` prints in its own format.
    public var usageProblem: (path: [String], message: String)?

    package init(_ description: String, code: Int32 = 1) {
        self.description = description
        self.code = code
    }
}
