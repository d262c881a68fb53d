import ClusterTools
import JSON
import Posix
import Testing

@testable import Import

/// Paging through `GET /sync/since`, and parsing of timestamps and peer URLs.
@Suite struct RowPageReaderTests {
    private static func page(_ rows: [(id: String, time: String)]) -> JSONValue {
        [
            "memories": .array(
                rows.map {
                    ["id": .string($0.id), "title": .string($0.id), "namespace": "n", "updated_at": .string($0.time)]
                })
        ]
    }

    @Test func `rows with one timestamp that exceed a page are fetched from an export`() async throws {
        let many = (0..<RowPageReader.rowsMax + 5).map { (id: "m\($0)", time: "2026-01-01T00:00:00+00:00") }
        let later = (id: "later", time: "2026-01-01T00:00:01+00:00")
        var pages = RowPageReader(since: nil, pageSize: 500, peer: "test") { target async throws(ToolError) in
            if target == "/api/v1/export?records=false" { return Self.page(many + [later]) }
            if target.contains("00%3A00%3A01") { return Self.page([]) }
            if target.contains("since=") { return Self.page([later]) }
            return Self.page(Array(many.prefix(target.contains("limit=500") ? 500 : RowPageReader.rowsMax)))
        }
        var seen: Set<String> = []
        while let rows = try await pages.next() { seen.formUnion(rows.map(\.id)) }
        #expect(seen.count == many.count + 1 && pages.warning == nil)
    }

    @Test func `paging ends if a store always returns the same page`() async throws {
        let rows = [(id: "a", time: "2026-01-01T00:00:00+00:00"), (id: "b", time: "2026-01-01T00:00:01+00:00")]
        var pages = RowPageReader(since: nil, pageSize: 2, peer: "test") { _ async throws(ToolError) in
            Self.page(rows)
        }
        var count = 0
        while try await pages.next() != nil, count < 10 { count += 1 }
        #expect(count < 10)
    }

    @Test func `timestamps are parsed to the nanosecond, with any offset`() {
        let second: Int64 = 1_000_000_000
        #expect(RowTime.nanoseconds("1970-01-02T00:00:00.000000001+00:00") == 86_400 * second + 1)
        #expect(RowTime.nanoseconds("2026-03-01T01:30:00.5+01:30") == RowTime.nanoseconds("2026-03-01T00:00:00.500Z"))
        #expect(RowTime.nanoseconds("2026-03-01") == nil && RowTime.nanoseconds("2026-03-01T00:00:00") == nil)
        let time = "2026-02-28T23:59:59+00:00"
        #expect(RowTime.nanoseconds(time).map { RowTime.text(nanoseconds: $0 + 7) } == time)
    }

    @Test func `peer URLs are normalized, and invalid or duplicate ones are rejected`() throws {
        #expect(try SyncPeer(parsing: "HTTP://Old:9077//").description == "http://old:9077")
        #expect(try SyncPeer(parsing: "https://old/base").url.endpoint.port == 443)
        #expect(try SyncPeer(parsing: "http://[::1]").url.endpoint.description == "[::1]:80")
        for (text, words) in [
            ("", "at least one --peers URL is required"), ("old:9077", "must begin with http"),
            ("http://a:1, http://A:1/", "duplicate peer URL in --peers: http://a:1"), ("http://a@b", "user name"),
            ("http://", "must begin with http"), ("http://:1", "host is missing"),
        ] {
            let error = #expect(throws: ToolError.self) { try SyncPeer.list(parsing: text) }
            #expect(error?.description.contains(words) == true, "\(text): \(String(describing: error))")
        }
    }
}
