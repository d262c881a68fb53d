/// The construction parameters of a vector index.
///
/// Every parameter is bounded here, so that arithmetic elsewhere cannot overflow.
public struct VectorIndexParameters: Sendable, Equatable {
    public static let dimensionMax = 4_096
    public static let linksMax = 64
    public static let breadthMax = 10_000

    /// The number of components in a vector. It must be a multiple of 16.
    public var dimension: Int
    /// Maximum links per node in the upper layers (HNSW's `M`). Layer 0 allows twice as many.
    public var links: Int
    /// The size of the candidate list during insertion (HNSW's `efConstruction`).
    public var constructionBreadth: Int
    /// The number of slots for which address space (not memory) is reserved. Every append uses one slot, and only a
    /// rebuild reclaims removed slots.
    public var slotsMax: Int

    public init(
        dimension: Int = 384, links: Int = 16, constructionBreadth: Int = 200, slotsMax: Int = 1 << 24
    ) {
        self.dimension = dimension
        self.links = links
        self.constructionBreadth = constructionBreadth
        self.slotsMax = slotsMax
    }

    /// Maximum links per node in layer 0.
    var baseLinks: Int { links * 2 }

    func check() throws(VectorIndexError) {
        guard dimension >= 16, dimension <= Self.dimensionMax, dimension % 16 == 0 else {
            throw .parameter("the dimension must be a multiple of 16 from 16 to \(Self.dimensionMax), not \(dimension)")
        }
        guard links >= 2, links <= Self.linksMax else {
            throw .parameter("the number of links per node must be 2 to \(Self.linksMax), not \(links)")
        }
        guard constructionBreadth >= 1, constructionBreadth <= Self.breadthMax else {
            throw .parameter("the construction breadth must be 1 to \(Self.breadthMax), not \(constructionBreadth)")
        }
        guard slotsMax >= 1, slotsMax <= 1 << 30 else {
            throw .parameter("the number of slots must be 1 to \(1 << 30), not \(slotsMax)")
        }
    }
}

/// One result of a vector search.
public struct VectorMatch: Sendable, Equatable {
    public var key: Int64
    public var slot: Int
    /// The single-precision dot product of the query and the vector, which for unit vectors is their cosine similarity.
    public var score: Float

    public init(key: Int64, slot: Int, score: Float) {
        self.key = key
        self.slot = slot
        self.score = score
    }
}

/// The memory use of a vector index in bytes, summed over all slots.
public struct MemoryReport: Sendable, Equatable {
    public var slots: Int
    /// The quantized vectors (one byte per component), which graph searches and scans read.
    public var codes: Int
    /// The bytes of the links in layer 0, and of the lists of copies.
    public var links: Int
    /// The bytes of the links in the upper layers.
    public var upperLinks: Int
    /// The single-precision vectors that have not been moved to a file.
    public var vectors: Int
    /// Keys, levels, tombstones, checksums, and the table from keys to slots.
    public var keys: Int

    public var total: Int { codes + links + upperLinks + vectors + keys }
    public var perVector: Double { slots == 0 ? 0 : Double(total) / Double(slots) }
    /// The bytes per vector excluding the single-precision data, which a graph search does not read.
    public var walkedPerVector: Double { slots == 0 ? 0 : Double(total - vectors) / Double(slots) }
}
