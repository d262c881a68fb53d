import Embedding
import Foundation

/// Embeds each line of a file with Mneme's embedder, and writes the vectors consecutively as little-endian 32-bit
/// floats.
///
/// It resumes an earlier run that was interrupted or had fewer texts. Existing output is kept only if its first and
/// last vectors match, bit for bit, what their texts produce now. This prevents mixing vectors from different models or
/// texts. The output file gets its final name when it is complete.
struct EmbedCommand {
    private static let blockTexts = 64
    /// The number of blocks between progress lines and writes.
    private static let roundBlocks = 32

    private let modelDirectory: String
    private let textsPath: String
    private let outputPath: String
    private let countWanted: Int?

    init(_ arguments: ArraySlice<String>) throws {
        let words = Array(arguments)
        guard words.count == 3 || words.count == 4 else { throw BenchFailure(AnnBench.usage) }
        modelDirectory = words[0]
        textsPath = words[1]
        outputPath = words[2]
        countWanted = words.count == 4 ? Int(words[3]) : nil
        if words.count == 4 && countWanted == nil { throw BenchFailure("COUNT must be a number (got \(words[3]))") }
    }

    func run() async throws {
        var texts = try String(contentsOfFile: textsPath, encoding: .utf8).split(separator: "\n").map(String.init)
        if let countWanted {
            guard texts.count >= countWanted else { throw BenchFailure("\(textsPath) has only \(texts.count) texts") }
            texts.removeLast(texts.count - countWanted)
        }
        let embedder = try TextEmbedder(directory: modelDirectory)
        let files = FileManager.default
        let partialPath = outputPath + ".partial"
        if files.fileExists(atPath: outputPath) {
            let there = try reusableCount(outputPath, texts, embedder)
            if there >= texts.count {
                print("embed: \(outputPath) is complete")
                return
            }
            if files.fileExists(atPath: partialPath) { try files.removeItem(atPath: partialPath) }
            try files.moveItem(atPath: outputPath, toPath: partialPath)
        }
        if !files.fileExists(atPath: partialPath) { try Data().write(to: URL(fileURLWithPath: partialPath)) }
        try await extend(partialPath, from: try reusableCount(partialPath, texts, embedder), texts, embedder)
        try files.moveItem(atPath: partialPath, toPath: outputPath)
    }

    /// Returns how many vectors at the start of a file match these texts and can be reused.
    private func reusableCount(_ path: String, _ texts: [String], _ embedder: TextEmbedder) throws -> Int {
        let file = try VectorFile(path: path, dimension: embedder.dimension)
        let last = min(file.count, texts.count) - 1
        guard last >= 0 else { return 0 }
        for row in [0, last] where file.vector(row) != embedder.embed(texts[row]) { return 0 }
        return last + 1
    }

    private func extend(_ path: String, from kept: Int, _ texts: [String], _ embedder: TextEmbedder) async throws {
        let output = try FileHandle(forUpdating: URL(fileURLWithPath: path))
        let vectorBytes = embedder.dimension * MemoryLayout<Float>.stride
        try output.truncate(atOffset: UInt64(kept * vectorBytes))
        try output.seekToEnd()
        let started = ContinuousClock.now
        var done = kept
        while done < texts.count {
            let next = min(texts.count, done + Self.blockTexts * Self.roundBlocks)
            for block in await embed(texts[done..<next], embedder) {
                for vector in block { try vector.withUnsafeBytes { try output.write(contentsOf: $0) } }
            }
            done = next
            let rate = Double(done - kept) / seconds(since: started)
            print("embed: \(done) of \(texts.count) texts, \(Int(rate)) per second (\(embedder.kernelName))")
            fflush(nil)
        }
        try output.synchronize()
        try output.close()
    }

    /// Embeds the texts on all cores and returns the blocks of vectors in text order.
    private func embed(_ texts: ArraySlice<String>, _ embedder: TextEmbedder) async -> [[[Float]]] {
        await withTaskGroup(of: (Int, [[Float]]).self) { group in
            var blocks: [[[Float]]] = []
            for first in stride(from: texts.startIndex, to: texts.endIndex, by: Self.blockTexts) {
                let block = Array(texts[first..<min(first + Self.blockTexts, texts.endIndex)])
                let index = blocks.count
                blocks.append([])
                group.addTask { (index, embedder.embed(block)) }
            }
            for await (index, vectors) in group { blocks[index] = vectors }
            return blocks
        }
    }
}
