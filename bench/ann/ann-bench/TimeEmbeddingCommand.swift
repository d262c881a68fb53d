import Embedding
import Foundation

/// Runs Mneme's embedder for `bench/embedding/compare`. It reads one request per line and prints one response line, so
/// that the script can interleave the libraries within one run.
///
///     ["TEXT", ...]   ->   {"kernels": "AVX2, 8 bits", "milliseconds": [...], "vectors": [[...], ...]}
///
/// The texts of a line are embedded one at a time on one thread, and each reported time is the CPU time for one text.
/// The command must print nothing but responses, and must do no I/O between two texts of a line.
struct TimeEmbeddingCommand {
    private struct Response: Encodable {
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
            print(String(decoding: try JSONEncoder().encode(respond(texts)), as: UTF8.self))
            fflush(nil)
        }
    }

    private func respond(_ texts: [String]) -> Response {
        var response = Response(kernels: embedder.kernelName)
        for text in texts {
            var vector: [Float] = []
            let spent = processorSeconds { vector = embedder.embed(text) }
            response.milliseconds.append(spent * 1_000)
            response.vectors.append(vector)
        }
        return response
    }
}
