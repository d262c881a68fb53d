import HTTPServer
import JSON
import MnemeStore
import Synchronization
import Testing

@testable import Operations
@testable import TestSupport

/// Responses too large to buffer are streamed from one snapshot of the store, with the same content as small ones.
struct LargeResponseTests {
    private static let count = 40
    private static let list = "/api/v1/memories?limit=40&cursor="
    private static let filling = String(repeating: "x", count: 60_000)

    private static func filled(_ store: StoreOptions = StoreOptions()) async throws -> (APIFixture, ids: [String]) {
        let fixture = try APIFixture(store: store)
        var ids: [String] = []
        for number in 0..<count { ids.append(try await add(number, fixture)) }
        return (fixture, ids)
    }

    private static func add(_ number: Int, _ fixture: APIFixture) async throws -> String {
        try await fixture.create(
            #"{"title":"t\#(number)","content":"word \#(number)","namespace":"_messages/ada","#
                + #""metadata":{"topic":"a","x":"\#(filling)"}}"#
        )
    }

    private static func collected(_ response: APIResponse) async throws -> JSONValue {
        let bytes = Mutex([UInt8]())
        try await response.stream?(BodyWriter { chunk in bytes.withLock { $0 += chunk } })
        let json = try JSONValue.parse(bytes.withLock { $0 })
        let isCanonical = json.encoded() == bytes.withLock { $0 }
        #expect(isCanonical)
        return json
    }

    @Test func `a streamed list shows its initial snapshot, even if rows are deleted meanwhile`() async throws {
        let (fixture, ids) = try await Self.filled()
        var begun: [(APIResponse, key: String)] = []
        for (target, key) in [
            ("memories?limit=99", "memories"), ("search?q=word&limit=99", "results"), ("export", "memories"),
            ("inbox?agent_id=ada&unread_only=true", "messages"), ("contradictions?topic=a", "memories"),
        ] { begun.append((await fixture.send("GET", "/api/v1/" + target), key)) }
        #expect(await fixture.send("POST", "/api/v1/forget?namespace=_messages/ada").json["deleted"] == 40)
        begun.append((await fixture.send("GET", "/api/v1/archive"), "archived"))
        #expect(await fixture.send("DELETE", "/api/v1/archive").json["purged"] == 40)
        for (response, key) in begun {
            let rows = try await Self.collected(response)[key]?.arrayValue
            #expect(rows?.compactMap { $0["id"]?.stringValue }.sorted() == ids.sorted())
        }
    }

    @Test func `a streamed page has the same rows and cursor as two small pages`() async throws {
        let (fixture, _) = try await Self.filled()
        let whole = try await Self.collected(fixture.send("GET", Self.list))
        let first = await fixture.send("GET", "/api/v1/memories?limit=20&cursor=").json
        let second = await fixture.send("GET", "/api/v1/memories?limit=20&cursor=\(first["next"]?.stringValue ?? "")")
            .json
        let isSame = whole["memories"]?.arrayValue == [first, second].flatMap { $0["memories"]?.arrayValue ?? [] }
        #expect(isSame && whole["count"] == 40)
        #expect(whole["next"]?.stringValue != nil && whole["next"] == second["next"])
    }

    @Test func `with many links, an export and a get list each link once`() async throws {
        let (fixture, ids) = try await Self.filled()
        let links = ids.flatMap { source in
            ids.filter { $0 != source }.map {
                #"{"source_id":"\#(source)","target_id":"\#($0)","relation":"related_to","created_at":""}"#
            }
        }
        _ = await fixture.send(
            "POST", "/api/v1/import", json: #"{"memories":[],"links":[\#(links.joined(separator: ","))]}"#)
        let exported = try await Self.collected(fixture.send("GET", "/api/v1/export"))["links"]?.arrayValue ?? []
        #expect(exported.count == 40 * 39 && Set(exported).count == exported.count)
        #expect(await fixture.send("GET", "/api/v1/memories/\(ids[0])").json["links"]?.arrayValue?.count == 2 * 39)
    }

    @Test func `without a pinned read slot, large responses are refused and small ones work`() async throws {
        var options = StoreOptions()
        options.pinnedReadsMax = 0
        let (fixture, _) = try await Self.filled(options)
        let refused = await fixture.send("GET", Self.list)
        #expect(refused.status == 503 && refused.headers["retry-after"] == "1")
        #expect(await fixture.send("GET", "/api/v1/memories?limit=1").json["count"] == 1)
    }

    @Test func `a large response takes over the slot of a response that is not being read`() async throws {
        var options = StoreOptions()
        options.pinnedReadsMax = 1
        let (fixture, _) = try await Self.filled(options)
        let first = await fixture.send("GET", Self.list)
        #expect(try await Self.collected(fixture.send("GET", Self.list))["count"] == 40)
        await #expect(throws: OperationError.self) { try await Self.collected(first) }
    }

    @Test func `a growing WAL first blocks new pinned reads, then aborts existing ones`() async throws {
        var options = StoreOptions()
        options.pinnedWALBytesMax = 4 << 20
        let (fixture, _) = try await Self.filled(options)
        let store = fixture.service.store
        func pin() throws -> PinnedRead? { try store.read { (reader) throws(StoreError) in try reader.pin() } }
        var number = Self.count
        func write() async throws {
            number += 1
            _ = try store.checkpoint()
            _ = try await Self.add(number, fixture)
        }
        try await write()
        let stalled = try #require(try pin())
        while try pin() != nil, number < 200 { try await write() }
        #expect(try stalled.read { (reader) throws(StoreError) in try reader.count() } == 41)
        for _ in 0..<50 { try await write() }
        #expect(throws: StoreError.self) { try stalled.read { _ in } }
        let later = await fixture.send("GET", Self.list)
        try await write()
        #expect(try await Self.collected(later)["count"] == 40)
    }
}
