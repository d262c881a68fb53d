import Foundation
import JSON
import Testing

@testable import Embedding

/// Where the tests find the model and the fixtures.
///
/// Nothing is downloaded: without a model, the tests that need it are skipped.
enum ModelDirectory {
    /// The cache that `make test-models` fills, or the user's cache if that was not run.
    static let folders: ModelFolders = {
        let cache = URL(fileURLWithPath: #filePath + "/../../../.build/test-models").standardized.path
        let exists = FileManager.default.fileExists(atPath: cache)
        return ModelFolders(environment: exists ? ["XDG_CACHE_HOME": cache] : ProcessInfo.processInfo.environment)
    }()

    static let path =
        ProcessInfo.processInfo.environment["MNEME_MODEL_DIR"] ?? folders.folder(of: .defaultEmbedder) ?? ""

    static let isPresent = FileManager.default.fileExists(atPath: "\(path)/\(TextEmbedder.weightsName)")

    static let explanation: Comment = "no model: run `make test-models`"

    /// One for all tests: loading takes a fifth of a second, in a debug build more.
    static let shared = Result { try TextEmbedder(directory: path) }

    static func embedder() throws -> TextEmbedder { try shared.get() }
}

/// Texts with what an independent implementation makes of them; written by `scripts/embedding-parity.py`.
struct Reference: Sendable {
    var text: String
    var ids: [Int32]
    /// Rounded to half precision: a cosine with it is exact to 1e-7.
    var vector: [Float]

    static let all = Result { try load() }

    static func fixture(_ name: String) throws -> String {
        let directory = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("Fixtures")
        return try String(contentsOf: directory.appendingPathComponent(name), encoding: .utf8)
    }

    private static func load() throws -> [Reference] {
        let texts = try #require(try JSONValue.parse(fixture("sentences.json")).arrayValue)
        let rows = try fixture("parity.jsonl").split(separator: "\n")
        #expect(texts.count == rows.count)
        return try zip(texts, rows).map { text, row in
            let row = try JSONValue.parse(String(row))
            return Reference(
                text: try #require(text.stringValue),
                ids: (row["ids"]?.arrayValue ?? []).compactMap { $0.integerValue.map(Int32.init) },
                vector: try vector(#require(row["vector"]?.stringValue)))
        }
    }

    static func vector(_ base64: String) throws -> [Float] {
        try #require(Data(base64Encoded: base64)).withUnsafeBytes { bytes in
            stride(from: 0, to: bytes.count, by: 2).map {
                half(UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: $0, as: UInt16.self)))
            }
        }
    }

    /// By hand, because not every platform of the package has `Float16`.
    private static func half(_ bits: UInt16) -> Float {
        let fraction = Float(bits & 0x3ff)
        let exponent = Int(bits >> 10 & 0x1f)
        let size =
            exponent == 0
            ? fraction * 0x1p-24 : Float(sign: .plus, exponent: exponent - 25, significand: 1024 + fraction)
        return bits & 0x8000 == 0 ? size : -size
    }
}

/// In double precision, so that the measure adds no error of its own.
func cosine(_ left: [Float], _ right: [Float]) -> Double {
    func dot(_ left: [Float], _ right: [Float]) -> Double {
        zip(left, right).reduce(0) { $0 + Double($1.0) * Double($1.1) }
    }
    return dot(left, right) / (dot(left, left) * dot(right, right)).squareRoot()
}
