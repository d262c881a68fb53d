import CTensorKernels
import Foundation
import Synchronization
import Testing

@testable import Embedding

/// Runs the network with generated weights, so that it is tested even when no model has been downloaded.
@Suite struct GeneratedModelTests {
    private static let vocabulary = ["[UNK]", "[CLS]", "[SEP]", "sea", "hill", "town", "query", "passage", ":"]
    private static let texts = ["sea", "hill town", "", "town sea sea hill"]

    private static func tokenizer() throws -> WordPiece {
        try Array(vocabulary.joined(separator: "\n").utf8).withUnsafeBytes { try WordPiece(vocabulary: $0, file: "") }
    }

    /// Returns a one-layer model file whose tensor data starts at an odd offset.
    private static func file(prefix: String, family: Encoder.Family = .bert) throws -> ModelFile {
        let (width, inner, layer) = (family.width, family.innerWidth, "encoder.layer.0.")
        var shapes = [
            ("word", vocabulary.count), ("position", 512 + family.firstPosition), ("token_type", family.segmentCount),
        ].map {
            ("\(prefix)embeddings.\($0)_embeddings.weight", [$1, width])
        }
        var steps = ["self.query", "self.key", "self.value", "output.dense"].map {
            ("\(layer)attention.\($0)", [width, width])
        }
        steps += [(layer + "intermediate.dense", [inner, width]), (layer + "output.dense", [width, inner])]
        steps += ["embeddings.", layer + "attention.output.", layer + "output."].map { ($0 + "LayerNorm", [width]) }
        steps = (steps + [("pooler.dense", [width, width])]).map { (prefix + $0, $1) }
        if !prefix.isEmpty { steps.append(("classifier", [1, width])) }
        for (name, shape) in steps { shapes += [(name + ".weight", shape), (name + ".bias", [shape[0]])] }
        // Tensors may overlap, so all are slices of one array. The layer norm gains, which are all 1, come first.
        let numbers =
            repeatElement(Float(1), count: width) + KernelTests.numbers(inner * width + 100, seed: 7).map { $0 / 16 }
        let entries = shapes.enumerated().map { index, tensor in
            let start = tensor.0.hasSuffix("LayerNorm.weight") ? 0 : 4 * (width + index)
            let end = start + tensor.1.reduce(4, *)
            return #""\#(tensor.0)":{"dtype":"F32","shape":\#(tensor.1),"data_offsets":[\#(start),\#(end)]}"#
        }
        var header = "{\(entries.joined(separator: ","))}"
        if header.utf8.count % 2 == 0 { header += " " }
        var file: ModelFile?
        try ModelFileTests.with(ModelFileTests.file(header: header, data: 0) + numbers.withUnsafeBytes { Array($0) }) {
            file = try ModelFile(path: $0)
        }
        return try #require(file)
    }

    private static let rerankerFile = Result { try file(prefix: "bert.") }
    private static let embedderFile = Result { try file(prefix: "") }

    @Test func `a logit depends on the text and not on earlier calls, and long inputs are truncated`() throws {
        let reranker = try TextReranker(
            file: Self.rerankerFile.get(), tokenizer: Self.tokenizer(), integers: IntegerKernels.available.first)
        let logits = Self.texts.map { reranker.logit(of: $0, for: "sea") }
        #expect(Set(logits).count == Self.texts.count)
        #expect(logits.reversed() == Self.texts.reversed().map { reranker.logit(of: $0, for: "sea") })
        let long = String(repeating: "hill ", count: 300)
        #expect(reranker.logit(of: long, for: long) == reranker.logit(of: long + "sea", for: long + "town"))
    }

    @Test(arguments: [false, true])
    func `8-bit weights give vectors with a cosine of at least 0.999 to float weights`(isWide: Bool) throws {
        let family: Encoder.Family = isWide ? .robertaBase : .bert
        let file = try isWide ? Self.file(prefix: "", family: family) : Self.embedderFile.get()
        let tokenizer = try Self.tokenizer()
        func vector(_ integers: IntegerKernels?) throws -> [Float] {
            let model = try Encoder(
                file: file, family: family, tokenCount: tokenizer.vocabularyCount, kernels: Kernels.fastest.table,
                integers: integers?.table)
            var vector: [Float] = []
            model.embed([tokenizer.ids(of: "sea hill")], scratch: EncoderScratch(for: family)) {
                vector = Array(UnsafeBufferPointer(start: $0, count: family.width))
            }
            return vector
        }
        let exact = try vector(nil)
        for integers in IntegerKernels.all {
            let rounded = try vector(integers)
            #expect(rounded != exact && cosine(rounded, exact) >= 0.999, "\(integers.name)")
        }
    }

    @Test func `queries and passages get the model's prefixes`() throws {
        var known = KnownModel.e5Small
        known.hasCommonDirection = false
        let embedder = try TextEmbedder(
            file: Self.embedderFile.get(), hash: "0123456789", known: known, tokenizer: Self.tokenizer(),
            kernels: .fastest)
        #expect(embedder.modelTag == "e5-small-v2@01234567")
        let plain = embedder.plainVectors(of: ["query: sea", "passage: sea"])
        #expect([embedder.embed(question: "sea"), embedder.embed("sea")] == plain && plain[0] != plain[1])
    }

    @Test func `a vector has the same bits with a second thread that starts at once, late or never`() throws {
        let embedder = try TextEmbedder(
            file: Self.embedderFile.get(), hash: "0123456789", known: nil, tokenizer: Self.tokenizer(),
            kernels: .fastest, integers: IntegerKernels.available.first)
        for count in [0, 1, 13, 64, 300] {
            let text = (0..<count).map { Self.vocabulary[3 + $0 * $0 % 5] }.joined(separator: " ")
            let expected = embedder.embed(text)
            var late: (() -> Void)?
            #expect(embedder.embed(text, isQuestion: false) { Thread.detachNewThread($0) } == expected)
            #expect(embedder.embed(text, isQuestion: false) { $0() } == expected)
            #expect(embedder.embed(text, isQuestion: false) { late = $0 } == expected)
            late?()
        }
    }

    @Test func `each half of divided work runs once, after both halves of the step before`() {
        for _ in 0..<50 {
            let finished = Mutex([Int]())
            DividedWork(stepCount: 7) { step, half in
                if half == step % 2 { for _ in 0..<500 { sched_yield() } }
                finished.withLock { $0.append(step) }
            }.run { Thread.detachNewThread($0) }
            #expect(finished.withLock { $0 } == (0..<14).map { $0 / 2 })
        }
    }

    @Test func `an embedder is refused as a reranker`() throws {
        let error = #expect(throws: EmbeddingError.self) {
            try TextReranker(file: Self.embedderFile.get(), tokenizer: Self.tokenizer(), integers: nil)
        }
        #expect(error?.message.contains("is not a reranker") == true)
    }
}
