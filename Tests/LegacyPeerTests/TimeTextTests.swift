import Testing

@testable import LegacyPeer

/// Tests formatting and parsing RFC 3339 timestamps.
@Suite struct TimeTextTests {
    @Test(arguments: [
        (0, "1970-01-01T00:00:00+00:00"), (1_779_271_200_250_000_000, "2026-05-20T10:00:00.250+00:00"),
        (951_782_400_000_001_000, "2000-02-29T00:00:00.000001+00:00"),
        (1_798_761_599_000_000_001, "2026-12-31T23:59:59.000000001+00:00"),
        (-1_000_000, "1969-12-31T23:59:59.999+00:00"),
    ])
    func `a timestamp has the shortest exact fraction of 0, 3, 6 or 9 digits`(nanoseconds: Int64, text: String) throws {
        #expect(TimeText.text(nanoseconds: nanoseconds) == text)
        let seconds = try #require(TimeText.seconds(text))
        #expect(seconds == Int64((Double(nanoseconds) / 1e9).rounded(.down)))
    }

    @Test func `UTC offsets and alternative separators are parsed`() {
        let noon = TimeText.seconds("2026-05-20T12:00:00Z")
        #expect(noon != nil)
        #expect(TimeText.seconds("2026-05-20t14:30:00.5+02:30") == noon)
        #expect(TimeText.seconds("2026-05-20 07:00:00-05:00") == noon)
    }

    @Test(arguments: [
        "", "now", "2026-05-20", "2026-05-20T12:00:00", "2026-05-20T12:00:00 00:00", "2026-02-29T12:00:00Z",
        "2026-05-20T24:00:00Z", "2026-05-20T12:00:00.Z", "2026-13-20T12:00:00Z", "2026-05-20T12:00:00+0000",
    ])
    func `an invalid timestamp is rejected`(text: String) {
        #expect(TimeText.seconds(text) == nil)
    }
}
