/// A node's use of memory, and the limits of its container or machine.
public struct ResourceReport: Hashable, Sendable {
    /// The share of the memory limit above which a node warns. The alert `MnemeMemoryNearLimit` uses the same.
    private static let warningPercent = 80

    /// The memory that the kernel cannot reclaim by dropping pages of files.
    public var privateBytes: Int
    public var memoryLimitBytes: Int
    /// The cores that the node may use. A container's quota can make it a fraction.
    public var cpuLimit: Double

    public init(privateBytes: Int, memoryLimitBytes: Int, cpuLimit: Double) {
        self.privateBytes = privateBytes
        self.memoryLimitBytes = memoryLimitBytes
        self.cpuLimit = cpuLimit
    }

    public var warning: String? {
        isNearLimit(privateBytes) ? "\(use), and all replicas grow alike" : nil
    }

    /// Returns a warning if a further vector index would bring the node near its limit.
    public func warning(addingVectors count: Int, dimension: Int) -> String? {
        // See "Memory" in docs/internals/vector-index.md.
        let bytes = count * (dimension + 180)
        guard isNearLimit(privateBytes + bytes) else { return nil }
        return "about \(count) vectors of this model need \(bytes >> 20) MiB more on every node, and \(use). "
            + "Raise the limit now, or choose a model with fewer dimensions"
    }

    private var use: String { "this node uses \(privateBytes >> 20) of its \(memoryLimitBytes >> 20) MiB of memory" }

    private func isNearLimit(_ bytes: Int) -> Bool { bytes > memoryLimitBytes / 100 * Self.warningPercent }
}
