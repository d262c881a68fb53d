import Embedding
import Foundation

/// The program behind `bench/ann/run` and `bench/embedding/run`. It embeds texts, and runs Mneme's index or embedder
/// for the `compare` script of each benchmark.
///
///     ann-bench embed MODEL-DIRECTORY TEXTS OUTPUT [COUNT]
///     ann-bench embed-lines MODEL-DIRECTORY
///     ann-bench index VECTORS DIMENSION COUNT QUERIES [LINKS CONSTRUCTION-BREADTH]
///     ann-bench time-embedding MODEL-DIRECTORY
///
/// It is not part of the product.
@main
struct AnnBench {
    static func main() async {
        do {
            let arguments = Array(CommandLine.arguments.dropFirst())
            switch arguments.first {
            case "embed": try await EmbedCommand(arguments.dropFirst()).run()
            case "embed-lines" where arguments.count == 2: try embedLines(modelDirectory: arguments[1])
            case "index": try IndexCommand(arguments.dropFirst()).run()
            case "time-embedding": try TimeEmbeddingCommand(arguments.dropFirst()).run()
            default: throw BenchFailure(usage)
            }
        } catch {
            FileHandle.standardError.write(Data("ann-bench: \(error)\n".utf8))
            exit(1)
        }
    }

    /// Answers each line of standard input with its vector as 32-bit floats, for the peer of `remember`.
    private static func embedLines(modelDirectory: String) throws {
        let embedder = try TextEmbedder(directory: modelDirectory)
        while let line = readLine() {
            try embedder.embed(line).withUnsafeBytes { try FileHandle.standardOutput.write(contentsOf: $0) }
        }
    }

    static let usage = """
        ann-bench embed MODEL-DIRECTORY TEXTS OUTPUT [COUNT]
        ann-bench embed-lines MODEL-DIRECTORY
        ann-bench index VECTORS DIMENSION COUNT QUERIES [LINKS CONSTRUCTION-BREADTH]
        ann-bench time-embedding MODEL-DIRECTORY
        """
}

/// An error that consists only of a message.
struct BenchFailure: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

func seconds(of work: () throws -> Void) rethrows -> Double {
    let started = ContinuousClock.now
    try work()
    return seconds(since: started)
}

func seconds(since started: ContinuousClock.Instant) -> Double {
    let duration = ContinuousClock.now - started
    return Double(duration.components.seconds) + Double(duration.components.attoseconds) / 1e18
}

/// Measures the CPU time of all threads in the process, so nothing else should run during `work`.
func processorSeconds(of work: () throws -> Void) rethrows -> Double {
    let started = clock()
    try work()
    return Double(clock() - started) / Double(CLOCKS_PER_SEC)
}
