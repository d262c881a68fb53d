/// Corrects cosine similarities for what the query's nearest memories have in common, such as a language, the names of
/// two speakers or a stock phrase.
///
/// A memory that contains little else is close to every query on that store but answers none. A memory is therefore
/// penalized if it is closer to the centroid of these neighbours than they are on average, and rewarded if it is
/// farther.
struct CentroidCorrection: Codable {
    /// Minimum number of neighbours. The centroid of fewer memories represents a topic, not a common background.
    static let neighboursMin = 20
    /// A multilingual model encodes the language in every vector, so there is always a large common component to
    /// remove.
    private static let weightOfMultilingual = 0.8
    /// Loosely related neighbours share little except the query's topic, which must be preserved. The weight therefore
    /// grows with the mean cosine similarity between the neighbours.
    private static let weightPerSimilarity = 1.6
    private static let weightMax = 0.9
    /// The neighbours may themselves be the right results, so being unlike them must not be enough to win. The bonus is
    /// capped at `gainMax`, and at `gainPerLead` times the memory's lead over the neighbours' median similarity.
    private static let gainMax = 0.2
    private static let gainPerLead = 3.0

    /// The centroid of the neighbours' vectors, split into a unit `direction` and its `length`.
    let direction: [Float]
    private let length: Double
    /// The fraction of the centroid that is subtracted from the query.
    private let weight: Double
    /// The median of the neighbours' cosine similarities to the query.
    private let medianCosine: Double

    /// About the mean cosine similarity between the neighbours.
    var likeness: Double { length * length }

    /// - Parameters:
    ///   - nearest: the query's nearest rows, in descending order of similarity.
    ///   - isMultilingual: whether the embedding model is multilingual.
    /// - Returns: nil if there are too few rows or their centroid is zero.
    init?(of nearest: ArraySlice<NearRow>, _ view: RecallView, isMultilingual: Bool) {
        var sum = VectorSum()
        for near in nearest { view.withVector(of: near.row) { sum.add($0) } }
        self.init(sum, cosines: nearest.map(\.cosine), isMultilingual: isMultilingual)
    }

    /// - Parameter cosines: the similarities of the nearest rows to the query, in descending order.
    init?(of neighbours: some Sequence<[Float]>, cosines: [Float], isMultilingual: Bool) {
        var sum = VectorSum()
        for vector in neighbours { vector.withUnsafeBufferPointer { sum.add($0) } }
        self.init(sum, cosines: cosines, isMultilingual: isMultilingual)
    }

    private init?(_ total: VectorSum, cosines: [Float], isMultilingual: Bool) {
        let sum = total.elements
        let count = total.count
        guard count >= Self.neighboursMin else { return nil }
        medianCosine = Double(cosines[cosines.count / 2])
        let sumLength = sum.reduce(0) { $0 + $1 * $1 }.squareRoot()
        guard sumLength > 1e-3 else { return nil }
        direction = sum.map { $0 / sumLength }
        length = Double(sumLength) / Double(count)
        weight =
            isMultilingual ? Self.weightOfMultilingual : min(Self.weightMax, Self.weightPerSimilarity * length * length)
    }

    /// Returns the amount to add to a row's cosine similarity. It is 0 for a row that is as close to the centroid as
    /// the average neighbour.
    /// - Parameter similarityToDirection: for a long memory, that of the passage that is most similar to the query.
    func correction(cosine: Double, similarityToDirection: Float) -> Double {
        let correction = weight * length * (length - Double(similarityToDirection))
        return min(correction, Self.gainMax, Self.gainPerLead * max(0, cosine - medianCosine))
    }
}

private struct VectorSum {
    private(set) var elements: [Float] = []
    private(set) var count = 0

    mutating func add(_ vector: UnsafeBufferPointer<Float>) {
        if count == 0 { elements = Array(repeating: 0, count: vector.count) }
        count += 1
        elements.addElements(of: vector)
    }
}
