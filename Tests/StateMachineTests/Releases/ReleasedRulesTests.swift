import Foundation
import Testing

@testable import MnemeStore

/// This build must apply a log exactly as the release that wrote it did, or a node would diverge during an upgrade.
///
/// A failure means that a rule of apply has changed without a new feature level. Recording again does not help, since
/// the digests come from the released commits; see "Released rules" in docs/internals/state-machine.md.
@Suite struct ReleasedRulesTests {
    private func logs(level: Int) throws -> [RecordedLog] {
        let path = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/Logs/level-\(level).json.gz"
        let output = Pipe()
        let gzip = Process()
        gzip.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        gzip.arguments = ["gzip", "--decompress", "--stdout", path]
        gzip.standardOutput = output
        try gzip.run()
        let json = try #require(try output.fileHandleForReading.readToEnd())
        return try JSONDecoder().decode([RecordedLog].self, from: json)
    }

    private func describe(_ entry: LogCommand?) throws -> String {
        guard let entry else { return "in the tables at its end" }
        guard entry.kind == .command, !entry.command.isEmpty else { return "at index \(entry.index): \(entry.kind)" }
        return "at index \(entry.index): \(try CommandCodec.decode(entry.command))"
    }

    @Test(arguments: [7, 12, 13, 14, 15, 16, 17])
    func `the logs of a release replay to its outcomes and digests`(level: Int) throws {
        let logs = try logs(level: level)
        try #require(!logs.isEmpty)
        for (number, log) in logs.enumerated() {
            let digests = try log.replay(withRestarts: true)
            guard digests != log.digests else { continue }
            let equalCount = zip(digests, log.digests).prefix { $0 == $1 }.count
            let place = try describe(log.commands.dropFirst(equalCount).first)
            Issue.record("log \(number) differs \(place)")
        }
    }

    /// SQLite promises no order without `ORDER BY`, and each version plans queries in its own way.
    @Test(arguments: [16, 17])
    func `apply does not depend on the order in which SQLite returns unordered rows`(level: Int) throws {
        for (number, log) in try logs(level: level).enumerated() {
            let test = try TestStore()
            try #require(test.store.writer).database.execute("PRAGMA reverse_unordered_selects = ON")
            let plain = try TestStore()
            for command in log.commands {
                for store in [test.store, plain.store] { _ = try store.apply([command], mayStayOpen: true) }
                guard test.store.applied().digest != plain.store.applied().digest else { continue }
                Issue.record("log \(number) differs \(try describe(command))")
                break
            }
        }
    }
}
