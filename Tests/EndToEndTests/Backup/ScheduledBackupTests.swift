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
            let others = ["mneme-20190101T000000Z-mneme-eu.tar", "notes.tar"]
            for name in old + others { try fixture.write([], to: "b/\(name)") }
            let endpoints = "--endpoints \(fixture.http(0))"
            for words in ["b --keep 0", "- --keep 2", "b/notes.tar --force --keep 2", "missing --keep 2"] {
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
}
