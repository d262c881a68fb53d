/// A limit that all agents share. An agent may take more only while it holds less than remains free, so one agent alone
/// gets half of the capacity and always leaves something for the next.
public struct SharedLimit: Sendable {
    public let capacity: Int

    public init(capacity: Int) { self.capacity = capacity }

    /// How many more an agent may take.
    /// - Parameters:
    ///   - held: the amount that this agent holds.
    ///   - total: the amount that all agents hold together.
    public func available(held: Int, total: Int) -> Int { max(0, capacity - total - held + 1) / 2 }
}
