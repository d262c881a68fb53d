/// What the memories nearest to a question have in common: a language, the names of two speakers, a turn of phrase.
///
/// A memory that consists of little else is near to every question about that store, and answers none. So a memory
/// loses by being more like this crowd than its members are on average, and gains by being less like it.
struct SharedMeaning {
    /// The mean of fewer memories is a subject of its own rather than a background.
    static let crowdMin = 20
    /// A multilingual model puts the language into every vector, so there is always much to take out.
    private static let weightOfMultilingual = 0.8
    /// A loose crowd shares little but the subject of the question, which has to stay. So the weight grows with the mean
    /// cosine between its members.
    private static let weightPerLikeness = 1.6
    private static let weightMax = 0.9
    /// The crowd may also be the answer, and then anything unlike it must not gain for that alone. So a memory gains at
    /// most this much, and at most some times its lead over the middle of the crowd.
    private static let gainMax = 0.2
    private static let gainPerLead = 3.0

    /// The mean of the crowd's vectors, as a direction of unit length and its length.
    private let direction: [Float]
    private let length: Double
    /// So much of that mean is taken out of the question.
    private let weight: Double
    /// The median of the crowd's cosines with the question.
    private let middleCosine: Double

    /// - Parameters:
    ///   - nearest: in descending order.
    ///   - isMultilingual: whether the model of their vectors is.
    /// - Returns: nil if they are too few, or have nothing in common.
    init?(of nearest: ArraySlice<NearRow>, _ view: RecallView, isMultilingual: Bool) {
        let crowd = nearest.compactMap { view.vector($0.row) }
        guard crowd.count >= Self.crowdMin else { return nil }
        middleCosine = Double(nearest[nearest.startIndex + nearest.count / 2].cosine)
        var sum = crowd[0]
        for vector in crowd.dropFirst() {
            for index in 0..<min(sum.count, vector.count) { sum[index] += vector[index] }
        }
        let sumLength = sum.reduce(0) { $0 + $1 * $1 }.squareRoot()
        guard sumLength > 1e-3 else { return nil }
        direction = sum.map { $0 / sumLength }
        length = Double(sumLength) / Double(crowd.count)
        weight =
            isMultilingual ? Self.weightOfMultilingual : min(Self.weightMax, Self.weightPerLikeness * length * length)
    }

    /// What to add to a row's cosine with the question. It is 0 for a row that is as much like the crowd as its members.
    func correction(of row: Int64, cosine: Double, question: [Float], _ view: RecallView) -> Double {
        let likenesses = view.cosines(row, direction)
        // A long memory is judged by the passage that its cosine comes from.
        let cosines = likenesses.count > 1 ? view.cosines(row, question) : []
        let passage = cosines.indices.max { cosines[$0] < cosines[$1] } ?? 0
        guard passage < likenesses.count else { return 0 }
        let correction = weight * length * (length - Double(likenesses[passage]))
        return min(correction, Self.gainMax, Self.gainPerLead * max(0, cosine - middleCosine))
    }
}
