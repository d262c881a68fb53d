import JSON
import MnemeCrypto
import RaftCore
import Testing
import TextFormats

@testable import BackupFormat

/// The backup file format. The decoder must detect every modification.
struct BackupFileTests {
    private struct Sample {
        var manifest = BackupManifest()
        var state: [UInt8]
        var bytes: [UInt8] = []

        init(stateBytes: Int) throws {
            state = (0..<stateBytes).map { UInt8(truncatingIfNeeded: $0 &* 31) }
            manifest.clusterName = "prod \"ü\""
            manifest.createdSeconds = 1_800_000_000
            manifest.index = 42
            manifest.stateBytes = stateBytes
            manifest.stateSHA256 = hexadecimal(SHA256Digest.of(state))
            manifest.tables = [.init(name: "memories", rows: 3, digest: "00ff")]
            let frame = BackupFrame(manifest)
            bytes = frame.head + state + frame.tail
        }
    }

    @discardableResult
    private func decode(
        _ bytes: some Collection<UInt8>, pieceBytes: () -> Int = { .max }
    ) throws(BackupError) -> (manifest: BackupManifest, state: [UInt8]) {
        var (decoder, rest, state) = (BackupDecoder(), Array(bytes)[...], [UInt8]())
        while !rest.isEmpty {
            let chunk = rest.prefix(pieceBytes())
            state += try decoder.consume(chunk)
            rest = rest.dropFirst(chunk.count)
        }
        return (try decoder.finish(), state)
    }

    @Test(arguments: [0, 1, 511, 512, 4_096])
    func `a backup decodes identically in chunks of any size`(stateBytes: Int) throws {
        let sample = try Sample(stateBytes: stateBytes)
        var random = SplitMix64(seed: UInt64(stateBytes))
        for chunkBytesMax: UInt64 in [1, 7, 512, 700, 10_000] {
            let found = try decode(sample.bytes) { Int(random.next() % chunkBytesMax) + 1 }
            #expect(found.manifest == sample.manifest && found.state == sample.state)
        }
    }

    @Test func `every truncation is reported as a truncated backup`() throws {
        let bytes = try Sample(stateBytes: 100).bytes
        for count in bytes.indices {
            let error = #expect(throws: BackupError.self) { try decode(bytes[..<count]) }
            guard case .truncated(count, _)? = error else { return #expect(error == nil, "at \(count) bytes") }
        }
    }

    @Test func `a flipped bit in any byte and a trailing byte are both detected`() throws {
        let bytes = try Sample(stateBytes: 100).bytes
        var random = SplitMix64(seed: 1)
        for offset in bytes.indices {
            var damaged = bytes
            damaged[offset] ^= 1 << (random.next() % 8)
            #expect(throws: BackupError.self, "byte \(offset)") { try decode(damaged) }
        }
        #expect(throws: BackupError.damaged("it has extra data after its end at byte \(bytes.count)")) {
            try decode(bytes + [0])
        }
    }

    @Test func `unknown manifest fields are ignored, and a later format is rejected`() throws {
        let sample = try Sample(stateBytes: 10)
        func file(with name: String) throws -> [UInt8] {
            var document = sample.manifest.document
            document[name] = 2
            let frame = BackupFrame(sample.manifest, written: JSONValue.object(document).encoded())
            return frame.head + sample.state + frame.tail
        }
        #expect(try decode(file(with: "novelty")).manifest == sample.manifest)
        #expect(throws: BackupError.laterFormat(2)) { try decode(file(with: "format")) }
    }

    @Test func `other file types are recognized, and the error suggests what to do with them`() {
        let files: [([UInt8], String)] = [
            ([0x1f, 0x8b, 8], "gzip -dc"), (Array("SQLite format 3\0".utf8), "mneme import"),
            (Array(#"{"memories":[]}"#.utf8), "mneme import"), (Array(#"{"error":"no"}"#.utf8), "error response"),
            (TarHeader.encode(name: "log/meta", bytes: 0, seconds: 0), "unpack it"),
        ]
        for (bytes, advice) in files {
            let error = #expect(throws: BackupError.self) { try decode(bytes) }
            #expect(error?.description.contains(advice) == true, "\(advice)")
        }
    }

    @Test func `a size of 8 GiB or more is written in base 256`() {
        func field(_ bytes: Int) -> [UInt8] { Array(TarHeader.encode(name: "a", bytes: bytes, seconds: 0)[124..<136]) }
        #expect(field((8 << 30) - 1) == Array("77777777777\0".utf8))
        #expect(field((8 << 30) + 5) == [0x80, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 5])
    }
}
