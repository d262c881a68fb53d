import Testing
import TextFormats

import struct RaftCore.SplitMix64

/// Parsing of timestamps in every supported format, and rejection of ambiguous ones.
@Suite struct WrittenTimeTests {
    @Test(arguments: [
        "2026-12-21T15:59:42Z", "2026-12-21T15:59:42+00:00", "2026-12-21 15:59:42+00:00", "2026-12-21T10:59:42-05:00",
        "2026-12-21T15:59:42", "2026-12-21 15:59:42", "2026-12-21 15:59:42 UTC", "2026-12-21 15:59:42 +0000",
        "2026-12-21 16:59:42 +0100 CET", "2026-12-21 15:59:42.000 +0000 UTC", "2026-12-21T15:59:42,000Z",
        "2026-12-21T16:59:42+01:00[Europe/Berlin]", "20261221T155942Z", "2026/12/21 15:59:42",
        "  2026-12-21 15:59:42\r\n",
        "2026-12-21 3:59:42 PM", "Mon, 21 Dec 2026 15:59:42 GMT", "Mon, 21 Dec 2026 16:59:42 +0100",
        "Mon Dec 21 15:59:42 UTC 2026", "Mon Dec 21 16:59:42 2026 +0100", "Mon 21 Dec 2026 03:59:42 PM UTC",
        "Mon Dec 21 2026 16:59:42 GMT+0100 (Central European Standard Time)", "21-Dec-2026 15:59:42",
        "December 21, 2026 15:59:42", "1797868782", "1797868782000", "@1797868782", "1797868782.0",
    ])
    func `every supported format parses to the same instant`(_ text: String) {
        #expect(WrittenTime(text)?.text == "2026-12-21T15:59:42+00:00")
        #expect(WrittenTime(text)?.endText == "2026-12-21T15:59:42+00:00")
    }

    @Test(arguments: [
        "", " ", "yesterday", "07/24/2025", "01/02/2026", "24.07.2025", "01-02-2026", "21 12 2026", "12:30", "2026",
        "2026-12", "2026-12-21T", "2026-12-21T15", "2026-12-21 15", "2026-12-21 24:00", "2026-12-21 15:60",
        "2026-02-29",
        "2026-13-01", "2026-12-21 15:59 EST", "2026-12-21 15:59 +01:00 +02:00", "2026-12-21 15:59 16:00",
        "2026-12-21 0 PM",
        "2026-12-21 13:00 PM", "2026-12-21 15:59:42 01:00", "21 Dec 26", "monkey 21 Dec 2026", "179786878",
        "2026-12-21x",
        "２０２６-12-21", "null", "2026-12-21 15:59 -", "Dec 2026", "+2026-12-21",
    ])
    func `ambiguous or invalid times are rejected`(_ text: String) { #expect(WrittenTime(text) == nil) }

    @Test func `a date without a time spans the whole day in the given time zone`() throws {
        let day = try #require(WrittenTime("2026-12-21"))
        #expect(day.text == "2026-12-21T00:00:00+00:00" && day.endText == "2026-12-21T23:59:59.999999999+00:00")
        let there = try #require(WrittenTime("2026-12-21", zone: { _ in -5 * 3_600 }))
        #expect(there.text == "2026-12-21T05:00:00+00:00" && there.endText == "2026-12-22T04:59:59.999999999+00:00")
        #expect(WrittenTime("2026-12-21T15:59Z", zone: { _ in -5 * 3_600 })?.text == "2026-12-21T15:59:00+00:00")
        #expect(WrittenTime("2026-12-21 15:59", zone: { _ in 3_600 })?.text == "2026-12-21T14:59:00+00:00")
    }

    @Test func `a space is read as a plus sign in a URL query`() {
        #expect(WrittenTime("2026-12-21T16:59:42 01:00", spaceMayBePlus: true)?.text == "2026-12-21T15:59:42+00:00")
        #expect(WrittenTime("2026-12-21 16:59:42 0100", spaceMayBePlus: true)?.text == "2026-12-21T15:59:42+00:00")
        #expect(WrittenTime("2026-12-21 01:00", spaceMayBePlus: true)?.text == "2026-12-21T01:00:00+00:00")
    }

    @Test func `times beyond the supported years are clamped`() {
        #expect(WrittenTime("9999-12-31T23:59:59Z")?.text == "9999-12-31T23:59:59+00:00")
        #expect(WrittenTime("9999-12-31T23:59:59-05:00")?.text == "9999-12-31T23:59:59.999999999+00:00")
        #expect(WrittenTime("0000-01-01T00:00:00+05:00")?.text == "0000-01-01T00:00:00+00:00")
    }

    @Test func `any offset and format normalizes to the same text, which sorts chronologically`() throws {
        var random = SplitMix64(seed: 22)
        var last: (instant: Instant, text: String)?
        for _ in 0..<3_000 {
            let seconds = Int64.random(in: -62_167_000_000...253_402_000_000, using: &random)
            let scale: Int64 = [1, 1_000, 1_000_000, 1_000_000_000].randomElement(using: &random) ?? 1
            let instant = Instant(
                seconds: seconds, nanoseconds: Int64.random(in: 0..<1_000_000_000, using: &random) / scale * scale)
            let text = Timestamp.text(instant)
            #expect(WrittenTime(text)?.instant == instant)
            #expect(Timestamp.normalized(text) == text)
            if let last {
                #expect((last.instant < instant) == last.text.utf8.lexicographicallyPrecedes(text.utf8))
            }
            last = (instant, text)
            let minutes = Int64.random(in: -1_439...1_439, using: &random)
            for spelling in Self.spellings(instant, offsetMinutes: minutes) {
                #expect(WrittenTime(spelling)?.text == text, "\(spelling)")
            }
        }
    }

    /// Returns several spellings of `instant` in the local time of the given UTC offset.
    private static func spellings(_ instant: Instant, offsetMinutes: Int64) -> [String] {
        let wall = Timestamp.text(
            Instant(seconds: instant.seconds + offsetMinutes * 60, nanoseconds: instant.nanoseconds))
        let bare = String(wall.dropLast(6))
        func two(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let size = abs(offsetMinutes)
        let sign = offsetMinutes < 0 ? "-" : "+"
        let (hours, minutes) = (two(size / 60), two(size % 60))
        return [
            "\(bare)\(sign)\(hours):\(minutes)", "\(bare)\(sign)\(hours)\(minutes)",
            "\(bare.replacing("T", with: " ")) \(sign)\(hours):\(minutes)",
            "\(bare.replacing("-", with: "/"))\(sign)\(hours)\(minutes)",
            "\(bare.lowercased())\(sign)\(hours):\(minutes)",
        ]
    }

    @Test func `random input never crashes the parser`() {
        var random = SplitMix64(seed: 7)
        let pieces =
            Array("0123456789-+:/., TZtzAPMGU@()[]é").map(String.init) + [
                "2026", "-12", "Dec", "UTC", "99999999999999",
            ]
        for _ in 0..<20_000 {
            let text = (0..<Int.random(in: 0...14, using: &random)).map { _ in
                pieces.randomElement(using: &random) ?? ""
            }
            if let time = WrittenTime(text.joined(), spaceMayBePlus: Bool.random(using: &random)) {
                #expect(time.instant <= time.end && Timestamp.normalized(time.text) == time.text)
            }
        }
    }
}
