import Foundation
import Testing

@testable import Embedding

/// Compares vectors from the 8-bit kernels with float vectors, for each published embedding model that is installed.
///
/// Vectors from all kernels and from earlier releases are stored and compared under one model tag, so they must be
/// close. `bench/embedding/run` measures the same over all sentences of the fixture.
@Suite struct IntegerParityTests {
    /// Without rotating their inputs, the kernels reach only 0.992.
    private static let cosineMin = 0.997

    /// Short texts are among the worst cases, because in longer texts the mean over many tokens averages errors out.
    private static let texts = ["", "ok", "When do we deploy?", "parse() 東京 🙂"]

    private static let folders = ModelDirectory.folders
    private static let models = KnownModel.all.filter { $0.role == .embedder && folders.installed($0) != nil }

    @Test(.enabled(if: !models.isEmpty, ModelDirectory.explanation), .serialized, arguments: models)
    func `8-bit vectors have a cosine of at least 0.997 to float vectors, alone and in a batch`(
        model: KnownModel
    ) throws {
        let folder = try #require(Self.folders.installed(model))
        let file = try ModelFile(path: "\(folder)/\(TextEmbedder.weightsName)")
        let tokenizer: any Tokenizer =
            try model.isMultilingual
            ? SentencePiece(file: model.vocabulary.mapped(in: folder)) : WordPiece(directory: folder)
        // Embedding the sample texts for the common direction takes minutes in a debug build, so use `texts` instead.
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
            print("minimum cosine to floats: \(least), \(model.name) with \(embedder.kernelName)")
            #expect(least >= Self.cosineMin && rounded != exact, "\(integers.name)")
            #expect(embedder.embed(Self.texts[1]) == rounded[1], "\(integers.name)")
        }
    }
}
