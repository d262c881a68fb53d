import Embedding
import Foundation

/// The embedder's side of `bench/embedding/compare`: embeds on command, one line in, one line out, so that the script
/// can let the libraries take turns within one run.
///
///     ["TEXT", ...]   ->   {"kernels": "AVX2, 8 bits", "milliseconds": [...], "vectors": [[...], ...]}
///
/// The texts of a line are embedded one by one, in one thread; a time is that of the processor for one text. The
/// command must print nothing but answers, and do no I/O between two texts of a line.
struct TimeEmbeddingCommand {
    private struct Answer: Encodable {
        let kernels: String
        var milliseconds: [Double] = []
        var vectors: [[Float]] = []
    }

    private let embedder: TextEmbedder

    init(_ arguments: ArraySlice<String>) throws {
        guard let modelDirectory = arguments.first, arguments.count == 1 else { throw BenchFailure(AnnBench.usage) }
        embedder = try TextEmbedder(directory: modelDirectory)
    }

    func run() throws {
        while let line = readLine() {
            let texts = try JSONDecoder().decode([String].self, from: Data(line.utf8))
            print(String(decoding: try JSONEncoder().encode(answer(texts)), as: UTF8.self))
            fflush(nil)
        }
    }

    private func answer(_ texts: [String]) -> Answer {
        var answer = Answer(kernels: embedder.kernelName)
        for text in texts {
            var vector: [Float] = []
            let spent = processorSeconds { vector = embedder.embed(text) }
            answer.milliseconds.append(spent * 1_000)
            answer.vectors.append(vector)
        }
        return answer
    }
}
