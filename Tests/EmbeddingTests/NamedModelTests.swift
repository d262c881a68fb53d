import Foundation
import JSON
import Testing

@testable import Embedding

/// Compares the published models with PyTorch output. A model is tested only if `mneme model fetch` has installed it.
/// `scripts/model-parity.py` writes the fixture.
@Suite struct NamedModelTests {
    private static func folder(_ model: KnownModel) -> String? {
        ModelDirectory.folders.installed(model)
    }

    private static func rows(_ model: KnownModel) throws -> [JSONValue] {
        try Reference.fixture("models.jsonl").split(separator: "\n").map { try JSONValue.parse(String($0)) }
            .filter { $0["model"]?.stringValue == model.repository }
    }

    private static let embedders = [KnownModel.miniLML12, .e5Small, .multilingual, .multilingualBase].filter {
        folder($0) != nil
    }
    private static let rerankers = [KnownModel.defaultReranker, .multilingualReranker].filter { folder($0) != nil }

    @Test func `model names match regardless of case, whitespace, owner or URL prefix`() {
        for text in [
            "e5-small-v2", " E5-Small-V2\n", "intfloat/e5-small-v2", "https://huggingface.co/intfloat/e5-small-v2/",
        ] {
            #expect(KnownModel.named(text) == .e5Small, "\(text)")
        }
        for text in ["", "e5", "other/e5-small-v2", "../e5-small-v2"] { #expect(KnownModel.named(text) == nil) }
    }

    @Test(.enabled(if: !rerankers.isEmpty, ModelDirectory.explanation), .serialized, arguments: rerankers)
    func `reranker logits match PyTorch within 0.001 in floats and closely in integers`(model: KnownModel) throws {
        let folder = try #require(Self.folder(model))
        let file = try ModelFile(path: folder + "/model.safetensors")
        let tokenizer: any Tokenizer =
            try model.isMultilingual
            ? SentencePiece(file: model.vocabulary.mapped(in: folder)) : WordPiece(directory: folder)
        let rows = try Self.rows(model)
        #expect(rows.count >= 16)
        for integers in [nil] + IntegerKernels.available.map({ Optional($0.coarse) }) {
            let reranker = try TextReranker(file: file, tokenizer: tokenizer, integers: integers)
            #expect(reranker.name == model.repository && reranker.isMultilingual == model.isMultilingual)
            var worst = 0.0
            for row in rows {
                let logit = reranker.logit(of: row["text"]?.stringValue ?? "", for: row["question"]?.stringValue ?? "")
                worst = max(worst, abs(Double(logit) - (try #require(row["logit"]?.doubleValue))))
            }
            print("maximum logit error: \(worst), with \(integers?.name ?? "floats")")
            #expect(worst < (integers == nil ? 0.001 : model.isMultilingual ? 0.5 : 0.2))
        }
    }

    @Test(.enabled(if: !embedders.isEmpty, ModelDirectory.explanation), .serialized, arguments: embedders)
    func `an embedder matches the token IDs and vectors of PyTorch`(model: KnownModel) throws {
        let embedder = try TextEmbedder(directory: #require(Self.folder(model)), kernels: .fastest)
        #expect(embedder.modelTag == "\(model.name)@\(model.weights.sha256.prefix(8))")
        let rows = try Self.rows(model)
        #expect(rows.count >= 3)
        for row in rows {
            let text = try #require(row["text"]?.stringValue)
            #expect(
                embedder.ids(of: text).map(Int.init) == row["ids"]?.arrayValue?.map { $0.integerValue ?? -1 }, "\(text)"
            )
            guard let vector = try row["vector"]?.stringValue.map(Reference.vector) else { continue }
            #expect(cosine(embedder.plainVectors(of: [text])[0], vector) >= 0.99999, "\(text)")
        }
        // Recall and the duplicate check rely on cosines in these ranges for every model.
        let question = embedder.embed(question: "When do we deploy?")
        #expect(cosine(question, embedder.embed("We deploy on Tuesdays")) > 0.4)
        #expect(cosine(question, embedder.embed("Lentil soup needs cumin")) < 0.3)
    }
}
