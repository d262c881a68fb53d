/// Load and output options of the drills that write continuously.
public struct DrillOptions: Hashable, Sendable {
    public var writers: Int
    public var readers: Int
    /// The number of writes that must be acknowledged between two steps.
    public var writesPerStep: Int
    public var printsJSON: Bool
    public var keepsDirectory: Bool

    public init(writers: Int, readers: Int, writesPerStep: Int, printsJSON: Bool, keepsDirectory: Bool) {
        self.writers = writers
        self.readers = readers
        self.writesPerStep = writesPerStep
        self.printsJSON = printsJSON
        self.keepsDirectory = keepsDirectory
    }
}
