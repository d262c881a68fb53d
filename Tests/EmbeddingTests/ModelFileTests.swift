import Foundation
import Testing

@testable import Embedding

/// Truncated, corrupt and malicious model files are rejected with an error that names the file or tensor, and never
/// crash.
@Suite("Model file")
struct ModelFileTests {
    /// Calls `body` with the path of a temporary file that contains `bytes`.
    static func with(_ bytes: [UInt8], _ body: (String) throws -> Void) throws {
        let url = FileManager.default.temporaryDirectory.appendingPathComponent("mneme-tensors-\(UUID().uuidString)")
        try Data(bytes).write(to: url)
        // A leftover file in the temporary directory is harmless.
        defer { try? FileManager.default.removeItem(at: url) }
        try body(url.path)
    }

    static func file(header: String, data: Int = 16, length: UInt64? = nil) -> [UInt8] {
        let count = length ?? UInt64(header.utf8.count)
        return (0..<8).map { UInt8(truncatingIfNeeded: count >> ($0 * 8)) } + Array(header.utf8)
            + (0..<data).map { UInt8($0) }
    }

    @Test("reads a tensor from a valid file")
    func tensor() throws {
        let header = #"{"__metadata__":{"format":"pt"},"t":{"dtype":"F32","shape":[2,2],"data_offsets":[0,16]}}"#
        try ModelFileTests.with(ModelFileTests.file(header: header.padding(toLength: 96, withPad: " ", startingAt: 0)))
        {
            let file = try ModelFile(path: $0)
            let tensor = try file.tensor("t", shape: [2, 2])
            #expect(tensor[1].bitPattern == 0x0706_0504)
            #expect(file.contentHash().count == 64)
        }
    }

    @Test(
        "rejects a file that is not in safetensors format",
        arguments: [
            [], [1, 2, 3], file(header: ""), file(header: "{", data: 0), file(header: "[]"),
            file(header: "{}", length: 1 << 40),
            file(header: "{}", length: .max), file(header: "{}", length: 19), file(header: #"{"t":{}"#),
            file(header: String(repeating: "[", count: 5000)), file(header: #"{"t":{},"t":{}}"#),
        ])
    func notSafetensors(_ bytes: [UInt8]) throws {
        try ModelFileTests.with(bytes) { path in
            let error = #expect(throws: EmbeddingError.self) { try ModelFile(path: path) }
            #expect(error?.file == path)
        }
    }

    @Test(
        "rejects a tensor with the wrong type, shape or offsets",
        arguments: [
            "{}", #"{"t":1}"#, #"{"t":{}}"#, #"{"t":{"dtype":"F16","shape":[4],"data_offsets":[0,16]}}"#,
            #"{"t":{"dtype":"F32","shape":[2,2],"data_offsets":[0,16]}}"#,
            #"{"t":{"dtype":"F32","shape":"4","data_offsets":[0,16]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[0,20]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[4,20]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[16,0]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[-16,0]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[9223372036854775800,9223372036854775807]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[18446744073709551608,16]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[0]}}"#,
            #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[0,12]}}"#,
            #"{"t":{"dtype":"F32","shape":[4.0],"data_offsets":[0,16]}}"#,
            #"{"`t`":{"dtype":"I8","shape":[9],"data_offsets":[8,17]}}"#,
        ])
    func wrongTensor(_ header: String) throws {
        try ModelFileTests.with(ModelFileTests.file(header: header)) { path in
            let error = #expect(throws: EmbeddingError.self) { try ModelFile(path: path).tensor("t", shape: [4]) }
            #expect(error?.message.contains("`t`") == true)
        }
    }

    @Test("reads a tensor at an unaligned address")
    func alignment() throws {
        let header = #"{"t":{"dtype":"F32","shape":[3],"data_offsets":[0,12]}}"#
        let padded = header + String(repeating: " ", count: (5 - header.utf8.count % 4) % 4)
        try #require((8 + padded.utf8.count) % 4 != 0)
        try ModelFileTests.with(ModelFileTests.file(header: padded)) { path in
            let file = try ModelFile(path: path)
            let numbers = try file.tensor("t", shape: [3])
            #expect(numbers.map(\.bitPattern) == [0x0302_0100, 0x0706_0504, 0x0b0a_0908])
        }
    }

    @Test("a directory, a missing file and a file above the limit are refused")
    func notAFile() throws {
        for path in [FileManager.default.temporaryDirectory.path, "/nowhere/at/all"] {
            let error = #expect(throws: EmbeddingError.self) { try ModelFile(path: path) }
            #expect(error?.file == path)
        }
        try ModelFileTests.with([1, 2, 3]) { path in
            #expect(throws: EmbeddingError.self) { try MappedFile(path: path, byteCountMax: 2) }
        }
    }

    @Test("300 randomly corrupted files give an error or a tensor, never a crash")
    func damage() throws {
        var generator = SystemRandomNumberGenerator()
        let header = #"{"t":{"dtype":"F32","shape":[4],"data_offsets":[0,16]}}"#
        let whole = ModelFileTests.file(header: header + " ")
        let directory = FileManager.default.temporaryDirectory
        let path = directory.appendingPathComponent("mneme-damage-\(UUID().uuidString)").path
        // A leftover file in the temporary directory is harmless.
        defer { try? FileManager.default.removeItem(atPath: path) }
        for _ in 0..<300 {
            var bytes = whole
            for _ in 0..<Int.random(in: 1...3, using: &generator) {
                bytes[Int.random(in: bytes.indices, using: &generator)] = UInt8.random(in: 0...255, using: &generator)
            }
            if Bool.random(using: &generator) { bytes.removeLast(Int.random(in: 0...20, using: &generator)) }
            try Data(bytes).write(to: URL(fileURLWithPath: path))
            do throws(EmbeddingError) {
                let tensor = try ModelFile(path: path).tensor("t", shape: [4])
                _ = tensor
            } catch {
                #expect(error.file == path)
            }
        }
    }
}
