import Foundation
import Testing

@testable import Embedding

/// The vectors of 8-bit kernels against those of floats, for each published embedder that was fetched.
///
/// Vectors of all kernels and of earlier releases are stored and compared under one tag, so they have to be close.
/// `bench/embedding/run` measures the same over all sentences of the fixture.
@Suite struct IntegerParityTests {
    /// Without the rotation of their inputs the kernels reach 0.992.
    private static let cosineMin = 0.997

    /// Short texts are among the worst, because the mean over many different tokens evens errors out.
    private static let texts = ["", "ok", "When do we deploy?", "parse() 東京 🙂"]

    private static let folders = ModelDirectory.folders
    private static let models = KnownModel.all.filter { $0.role == .embedder && folders.installed($0) != nil }

    @Test(.enabled(if: !models.isEmpty, ModelDirectory.explanation), .serialized, arguments: models)
    func `a vector in 8 bits has a cosine of at least 0.997 to that in floats, alone and in company`(
        model: KnownModel
    ) throws {
        let folder = try #require(Self.folders.installed(model))
        let file = try ModelFile(path: "\(folder)/\(TextEmbedder.weightsName)")
        let tokenizer: any Tokenizer =
            try model.isMultilingual
            ? SentencePiece(file: model.vocabulary.mapped(in: folder)) : WordPiece(directory: folder)
        // Without optimisation the texts of the common direction take minutes, so it is taken from the few above.
        var plain = model
        plain.hasCommonDirection = false
        func embedder(_ integers: IntegerKernels?) throws -> TextEmbedder {
            try TextEmbedder(
                file: file, hash: model.weights.sha256, known: plain, tokenizer: tokenizer,
                kernels: integers?.floats ?? .fastest, integers: integers)
        }
        let exact = try embedder(nil).embed(Self.texts)
        let common = model.hasCommonDirection ? CommonDirection(of: exact) : nil
        func stored(_ vector: [Float]) -> [Float] { common?.removed(from: vector) ?? vector }
        for integers in IntegerKernels.available {
            let embedder = try embedder(integers)
            let rounded = embedder.embed(Self.texts)
            let least = zip(rounded, exact).map { cosine(stored($0), stored($1)) }.min() ?? 0
            print("least cosine to floats: \(least), \(model.name) with \(embedder.kernelName)")
            #expect(least >= Self.cosineMin && rounded != exact, "\(integers.name)")
            #expect(embedder.embed(Self.texts[1]) == rounded[1], "\(integers.name)")
        }
    }
}
