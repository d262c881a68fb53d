import Embedding
import Foundation

/// The cache of Hugging Face's own libraries, in which ai-memory v0.6.3 also kept its models. It is only read.
///
/// A repository's files are in `models--OWNER--NAME/snapshots/REVISION`. The checksum alone decides whether one is
/// taken, because repositories get renamed and share vocabularies.
struct HubCache: Sendable {
    /// The part of `tokenizer.json` that maps tokens to their ids.
    private struct Tokenizer: Decodable {
        struct Model: Decodable { var vocab: [String: Int] }
        var model: Model
    }

    private let roots: [String]

    init(environment: [String: String]) {
        let locations = [
            ("HF_HUB_CACHE", ""), ("HF_HOME", "/hub"), ("XDG_CACHE_HOME", "/huggingface/hub"),
            ("HOME", "/.cache/huggingface/hub"),
        ]
        roots = locations.compactMap { name, suffix in environment[name].flatMap { $0.isEmpty ? nil : $0 + suffix } }
    }

    /// Copies a cached file with the pinned checksum into `handle`.
    /// - Returns: The path of the source, or nil if the cache has none. A partial download is then left as it was.
    func copy(_ file: KnownModel.File, to handle: FileHandle) throws -> String? {
        let snapshots = roots.flatMap(Self.entries).filter { $0.contains("/models--") }
            .flatMap { Self.entries(of: $0 + "/snapshots") }
        func write(_ content: Data) throws {
            try handle.truncate(atOffset: 0)
            try handle.write(contentsOf: content)
        }
        if let path = snapshots.map({ "\($0)/\(file.name)" }).first(where: file.isAt) {
            try write(Data(contentsOf: URL(filePath: path), options: .alwaysMapped))
            return path
        }
        guard file == KnownModel.englishVocabulary else { return nil }
        for path in snapshots.filter({ $0.contains("MiniLM") }).map({ $0 + "/tokenizer.json" }) {
            guard let content = Self.vocabulary(ofTokenizerAt: path), content.withUnsafeBytes(file.matches) else {
                continue
            }
            try write(content)
            return path
        }
        return nil
    }

    /// Rebuilds `vocab.txt`, which has one token per line in the order of their ids. v0.6.3 did not download it.
    static func vocabulary(ofTokenizerAt path: String) -> Data? {
        guard let json = FileManager.default.contents(atPath: path),
            // A tokenizer of another kind has no such table.
            let ids = try? JSONDecoder().decode(Tokenizer.self, from: json).model.vocab
        else { return nil }
        return Data(ids.sorted { $0.value < $1.value }.map { $0.key + "\n" }.joined().utf8)
    }

    private static func entries(of folder: String) -> [String] {
        // A missing or unreadable cache is the same as an empty one.
        ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted().map { "\(folder)/\($0)" }
    }
}
