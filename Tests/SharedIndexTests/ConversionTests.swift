import JSON
import Testing

import struct RaftCore.SplitMix64

@testable import SharedIndex

/// The conversion of the feed's values for PostgreSQL, and the handling of addresses that hold a password.
@Suite struct ConversionTests {
    private static func text(of pieces: [String], _ random: inout SplitMix64) -> String {
        (0..<Int.random(in: 0...6, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }.joined()
    }

    @Test func `only a real NUL is replaced, whatever backslashes precede it`() throws {
        var random = SplitMix64(seed: 1)
        for _ in 0..<2_000 {
            let text = Self.text(of: ["\0", "\\", "u0000", "\"", "\u{1}", "é"], &random)
            let parsed = try JSONValue.parse(FeedPage.replacingNUL(in: JSONValue.string(text).encoded()))
            #expect(parsed.stringValue == text.replacing("\0", with: "\u{FFFD}"))
        }
    }

    @Test(arguments: [
        ("0000-12-31T23:59:59Z", "-infinity"), ("0001-01-01T00:00:00+00:01", "-infinity"),
        ("0001-01-01T00:00:00Z", "0001-01-01T00:00:00+00:00"),
        ("9999-12-31T23:59:59-01:00", "9999-12-31T23:59:59.999999999+00:00"),
        ("2026-01-01T23:59:00+23:59", "2026-01-01T00:00:00+00:00"), ("no time", "no time"),
    ])
    func `times are converted to ones that PostgreSQL accepts`(text: String, literal: String) {
        #expect(FeedPage.timeLiteral(text) == literal)
    }

    @Test func `vectors are read as little-endian halves`() {
        #expect(FeedPage.vectorLiteral("ADwAuA==") == "[1.0,-0.5]")
        #expect(FeedPage.vectorLiteral("not base64") == "[]")
    }

    @Test func `no part of an unescaped password reaches an option that libpq quotes`() {
        var (random, accepted) = (SplitMix64(seed: 2), 0)
        for _ in 0..<2_000 {
            let password = "SECRET" + Self.text(of: ["SECRET", "@", "/", "?", ":", "%", " ", "=", "&", "1"], &random)
            for text in ["postgresql://u:\(password)@h:5/d", "postgres://u:\(password)", "host=h password=\(password)"]
            {
                do {
                    let options = DatabaseAddress.options(in: try DatabaseAddress(text).text) ?? []
                    accepted += 1
                    // Without a host, what follows an @ is the host for every reader.
                    if text.hasPrefix("postgres:"), password.contains("@") { continue }
                    #expect(!options.contains { $0.name != "password" && $0.value.contains("SECRET") }, "\(text)")
                } catch {
                    #expect(!error.description.contains("SECRET"))
                }
            }
        }
        #expect(accepted > 500)
    }
}
