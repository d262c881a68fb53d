/// The component that all vectors of a model share, which is subtracted to spread out their cosine similarities.
///
/// The e5 model gives any two texts a cosine of 0.7 or more. Recall weighs cosines against keyword scores, and
/// duplicate detection uses a threshold, so both need a low cosine for unrelated texts. Subtracting most of the mean
/// vector of a few unrelated texts achieves that.
package struct CommonDirection: Sendable {
    // Stored vectors depend on the shares and the texts. Changing one requires new tags for the models that use them.

    /// The fraction of the mean to subtract. With this value, relevant texts get cosines like those of the default
    /// model and keep their order. With the whole mean, a tenth of them fall below recall's minimum cosine.
    private static let builtInShare: Float = 0.8
    /// The fraction for an external model, which was chosen with a Granite model.
    package static let externalShare: Float = 0.9
    package static let texts = [
        "The train to the coast leaves at half past six.", "How long should rice be cooked?",
        "Fixed a crash in the parser when the file is empty", "She painted the fence green last summer.",
        "Interest rates rose for the third time this year.", "Who won the match on Saturday?",
        "Take one tablet twice a day after meals.", "The glacier has retreated by two kilometres.",
        "Thanks, that sounds great! See you soon.", "What is the capital of Peru?",
        "The server needs more disk space", "My brother is learning to play the cello.",
        "The court dismissed the appeal.", "Why do leaves change colour in autumn?",
        "Meeting notes: budget approved, hiring postponed", "Octopuses have three hearts.",
        "I prefer short answers without jargon.", "When did the empire fall?",
        "The hotel has a pool and free parking.", "Prime numbers have exactly two divisors.",
        "He felt nervous before the interview.", "Where can I buy winter boots?",
        "The novel tells of a family of weavers.", "Order 4471 was shipped on 3 March.",
        "Tighten the bolt with a spanner.", "Which languages does she speak?",
        "Heavy rain is expected overnight.", "The children built a castle of sand.",
        "Voters go to the polls in spring.", "Is the password stored in plain text?",
        "We watched an old film together.", "The telescope found a distant galaxy.",
    ]

    private let mean: [Float]
    private let share: Float

    /// - Parameter vectors: The unit vectors of `texts`. A built-in model embeds them both as queries and as documents.
    package init(of vectors: [[Float]], share: Float? = nil) {
        self.share = share ?? Self.builtInShare
        mean = vectors[0].indices.map { index in vectors.reduce(0) { $0 + $1[index] } / Float(vectors.count) }
    }

    /// - Returns: A unit vector. The subtracted part is shorter than 1, so the remainder is never zero.
    package func removed(from vector: [Float]) -> [Float] {
        let rest = zip(vector, mean).map { $0 - share * $1 }
        let length = rest.reduce(0) { $0 + $1 * $1 }.squareRoot()
        return rest.map { $0 / length }
    }
}
