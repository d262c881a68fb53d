import JSON
import Testing

@testable import Embedding

/// The judge of later facts reads its input, and computes, as the code that trained it does.
@Suite struct TextJudgeTests {
    private static let folder = ModelDirectory.folders.installed(.defaultReranker)

    /// `make judge` writes the fixture with the adapter, in 32-bit floats.
    @Test(.enabled(if: folder != nil, ModelDirectory.explanation))
    func `the logits are those of the training code`() throws {
        let judge = try TextJudge(directory: #require(Self.folder))
        let pairs = try Reference.fixture("judge.jsonl").split(separator: "\n").map { try JSONValue.parse(String($0)) }
        #expect(pairs.count >= 10)
        for pair in pairs {
            let earlier = try #require(pair["earlier"]?.stringValue)
            let logit = try judge.logit(of: #require(pair["later"]?.stringValue), replacing: earlier)
            #expect(try abs(Double(logit) - #require(pair["logit"]?.doubleValue)) < 0.4, "\(earlier)")
        }
    }

    @Test(.enabled(if: ModelDirectory.isPresent, ModelDirectory.explanation))
    func `another model's weights are refused`() {
        let error = #expect(throws: EmbeddingError.self) { try TextJudge(directory: ModelDirectory.path) }
        #expect(error?.message == "does not have the weights of the default reranker")
    }

    @Test(arguments: [(3, 4, 3, 4), (200, 10, 115, 10), (10, 200, 10, 115), (200, 200, 62, 63), (0, 0, 0, 0)])
    func `the longer text is cut first`(earlier: Int, later: Int, keptEarlier: Int, keptLater: Int) {
        func ids(_ count: Int, _ word: Int32) -> [Int32] { [101] + Array(repeating: word, count: count) + [102] }
        let (first, second) = TextJudge.segments(ids(earlier, 7), ids(later, 8))
        #expect(first == ids(keptEarlier, 7))
        #expect(second == Array(ids(keptLater, 8).dropFirst()))
    }
}
