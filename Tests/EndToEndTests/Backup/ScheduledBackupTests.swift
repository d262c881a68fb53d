import Client
import Foundation
import Testing

/// `mneme backup --keep`, as the timer and the chart run it.
@Suite(.serialized) struct ScheduledBackupTests {
    private func backupTime(_ fixture: ProcessFixture) async throws -> Double {
        let text = try await fixture.client(0).send(ClientRequest(method: "GET", target: "/metrics")).response.bodyText
        return try #require(text.firstMatch(of: /\nmneme_backup_timestamp_seconds (\d+)/).flatMap { Double($0.1) })
    }

    @Test func `only a verified backup removes older ones of its cluster and sets the metric`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(0)
            try await fixture.store(through: 0)
            try fixture.makeDirectory("b")
            let old = ["mneme-20200101T000000Z-mneme_2.tar", "mneme-20200101T000000Z-mneme_10.tar"]
            let others = ["mneme-20190101T000000Z-mneme-kept.tar", "notes.tar"]
            let endpoints = "--endpoints \(fixture.http(0))"
            try await fixture.expect(0, "backup first.tar \(endpoints)")
            for name in old + others { try fixture.write(fixture.bytes("first.tar"), to: "b/\(name)") }
            for words in [
                "b --keep 0", "- --keep 2", "b/notes.tar --force --keep 2", "missing --keep 2", "b --upload true",
            ] {
                try await fixture.expect(2, "backup \(words) \(endpoints)", says: "--keep")
            }

            let noScratch = "TMPDIR=\"$PWD/b/notes.tar\" exec"
            try await fixture.expect(1, "backup b --keep 1 \(endpoints)", before: noScratch, says: "was not verified")
            let kept = others + ["mneme-unverified-mneme.tar"]
            #expect(try fixture.names(in: "b") == (old + kept).sorted())
            #expect(try await backupTime(fixture) == 0)

            let began = Date().timeIntervalSince1970
            try await fixture.expect(0, "backup b/ --keep 2 \(endpoints)", says: "verified", "removed b/\(old[0])")
            let left = Set(try fixture.names(in: "b")).subtracting(kept)
            #expect(left.count == 2 && left.contains(old[1]))
            #expect(try await backupTime(fixture) >= began - 1)
        }
    }

    @Test func `backups of a lost cluster and files of unknown origin are kept`() async throws {
        try await ProcessFixture.run { fixture in
            for node in 0...1 { try await fixture.startNode(node) }
            try await fixture.store(through: 0)
            try fixture.makeDirectory("b")
            let (lost, empty) = ("--endpoints \(fixture.http(0))", "--endpoints \(fixture.http(1))")
            let noScratch = "TMPDIR=/dev/null exec"
            try await fixture.expect(0, "backup b --keep 1 \(lost)")
            try await fixture.expect(1, "backup b --keep 1 \(lost)", before: noScratch)
            try await fixture.expect(0, "backup whole.tar \(empty)")
            try fixture.write(fixture.bytes("whole.tar").dropLast(), to: "b/mneme-20200101T000000Z-mneme.tar")
            try fixture.write([], to: "b/mneme-20200102T000000Z-mneme.tar")
            let before = try fixture.names(in: "b").map { ($0, try fixture.bytes("b/\($0)")) }

            for _ in 1...2 {
                try await fixture.expect(
                    0, "backup b --keep 1 \(empty)", says: "1 backup(s) of another cluster", "2 backup(s) of unknown")
                try await fixture.expect(1, "backup b --keep 1 \(empty)", before: noScratch)
            }
            #expect(try before.filter { try fixture.bytes("b/\($0.0)") != $0.1 }.map(\.0) == [])
            #expect(try fixture.names(in: "b").count == before.count + 2)
        }
    }

    @Test func `a backup whose upload fails is kept but not recorded`() async throws {
        try await ProcessFixture.run { fixture in
            try await fixture.startNode(0)
            try await fixture.store(through: 0)
            try fixture.makeDirectory("b")
            let backup = "backup b --keep 1 --endpoints \(fixture.http(0)) --upload"
            for program in ["false", "./missing"] {
                try await fixture.expect(1, "\(backup) \(program)", says: "was not uploaded", program)
            }
            #expect(try await backupTime(fixture) == 0)
            #expect(try fixture.names(in: "b").count == 1)
            let identity = try #require(try await fixture.client(0).members().identity)
            try await fixture.expect(0, "\(backup) echo", says: ".tar \(identity)")
            #expect(try await backupTime(fixture) > 0)
        }
    }
}
