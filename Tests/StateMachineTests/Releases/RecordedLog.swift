import Foundation
import StateMachine

// The recorder also compiles this file with releases that have no such module, or name it `Store`.
#if canImport(MnemeStore)
import MnemeStore
#elseif canImport(Store)
import Store
#endif

/// A log, and the digests that a build computed for it.
///
/// `jepsen-like/ReleasedRules/record` also compiles this file with each release, so it uses only what all of them have,
/// and `readAtAnyLevel`, which that script replaces.
struct RecordedLog: Codable {
    /// Each is `level N` for a configuration, or a command in hexadecimal, which is empty for a no-op.
    var entries: [String]
    /// One for each entry, over its outcome and the state digest, and a last one over the rows of all tables.
    var digests: [String]

    var commands: [LogCommand] {
        zip(UInt64(1)..., entries).map { index, entry in
            if entry.hasPrefix("level "), let level = UInt16(entry.dropFirst("level ".count)) {
                return LogCommand(index: index, term: 1, kind: .configuration(featureLevel: level), command: [1])
            }
            return LogCommand(index: index, term: 1, command: Self.bytes(hexadecimal: entry))
        }
    }

    /// Applies the entries to a new store, and returns this build's digests.
    /// - Parameter withRestarts: whether to reopen the store before each new level, as an upgrade does, and before the
    ///   last entry. That must change no digest.
    func replay(withRestarts: Bool) throws -> [String] {
        let directory = FileManager.default.temporaryDirectory.appendingPathComponent("replay-\(UUID().uuidString)")
        var store = try MemoryStore.open(directory: directory.path, options: StoreOptions())
        defer {
            store.close()
            // A leftover temporary directory affects no result.
            try? FileManager.default.removeItem(at: directory)
        }
        let digests = try commands.map { command in
            let raisesLevel = command.kind != .command && command.index > 1
            if withRestarts, raisesLevel || command.index == entries.count {
                try store.endTransaction()
                store.close()
                store = try MemoryStore.open(directory: directory.path, options: StoreOptions())
            }
            let outcome = try store.apply([command], mayStayOpen: true)[0]
            return Self.shortHash(of: outcome + store.applied().digest)
        }
        try store.endTransaction()
        let tables = try store.readAtAnyLevel { reader throws(StoreError) in try reader.tableDigests() }
        return digests + [Self.shortHash(of: tables.flatMap(\.digest))]
    }

    private static func bytes(hexadecimal text: String) -> [UInt8] {
        let digits = text.utf8.map { $0 <= UInt8(ascii: "9") ? $0 - UInt8(ascii: "0") : $0 - UInt8(ascii: "a") + 10 }
        return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
    }

    /// FNV-1a with 32 bits. Whole digests do not compress, and would make up much of a fixture.
    private static func shortHash(of bytes: [UInt8]) -> String {
        String(bytes.reduce(2_166_136_261 as UInt32) { ($0 ^ UInt32($1)) &* 16_777_619 }, radix: 16)
    }
}
