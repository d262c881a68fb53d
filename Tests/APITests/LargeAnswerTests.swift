import HTTPServer
import JSON
import StateMachine
import Synchronization
import Testing

@testable import Operations
@testable import TestSupport

/// Answers that are too large to hold are streams of one state of the store, and say what small ones would.
struct LargeAnswerTests {
    private static let count = 40
    private static let list = "/api/v1/memories?limit=40&cursor="
    private static let filling = String(repeating: "x", count: 60_000)

    private static func filled(_ store: StoreOptions = StoreOptions()) async throws -> (Contract, ids: [String]) {
        let contract = try Contract(store: store)
        var ids: [String] = []
        for number in 0..<count { ids.append(try await add(number, contract)) }
        return (contract, ids)
    }

    private static func add(_ number: Int, _ contract: Contract) async throws -> String {
        try await contract.create(
            #"{"title":"t\#(number)","content":"word \#(number)","namespace":"_messages/ada","#
                + #""metadata":{"topic":"a","x":"\#(filling)"}}"#
        )
    }

    private static func collected(_ response: APIResponse) async throws -> JSONValue {
        let bytes = Mutex([UInt8]())
        try await response.stream?(BodyWriter { piece in bytes.withLock { $0 += piece } })
        let json = try JSONValue.parse(bytes.withLock { $0 })
        let isCanonical = json.encoded() == bytes.withLock { $0 }
        #expect(isCanonical)
        return json
    }

    @Test func `every list shows the state in which it began, whatever is deleted while it is sent`() async throws {
        let (contract, ids) = try await Self.filled()
        var begun: [(APIResponse, key: String)] = []
        for (target, key) in [
            ("memories?limit=99", "memories"), ("search?q=word&limit=99", "results"), ("export", "memories"),
            ("inbox?agent_id=ada&unread_only=true", "messages"), ("contradictions?topic=a", "memories"),
        ] { begun.append((await contract.send("GET", "/api/v1/" + target), key)) }
        #expect(await contract.send("POST", "/api/v1/forget?namespace=_messages/ada").json["deleted"] == 40)
        begun.append((await contract.send("GET", "/api/v1/archive"), "archived"))
        #expect(await contract.send("DELETE", "/api/v1/archive").json["purged"] == 40)
        for (response, key) in begun {
            let rows = try await Self.collected(response)[key]?.arrayValue
            #expect(rows?.compactMap { $0["id"]?.stringValue }.sorted() == ids.sorted())
        }
    }

    @Test func `a streamed page has the rows and the cursor of two small ones`() async throws {
        let (contract, _) = try await Self.filled()
        let whole = try await Self.collected(contract.send("GET", Self.list))
        let first = await contract.send("GET", "/api/v1/memories?limit=20&cursor=").json
        let second = await contract.send("GET", "/api/v1/memories?limit=20&cursor=\(first["next"]?.stringValue ?? "")")
            .json
        let isSame = whole["memories"]?.arrayValue == [first, second].flatMap { $0["memories"]?.arrayValue ?? [] }
        #expect(isSame && whole["count"] == 40)
        #expect(whole["next"]?.stringValue != nil && whole["next"] == second["next"])
    }

    @Test func `an export and a memory have each of many links once`() async throws {
        let (contract, ids) = try await Self.filled()
        let links = ids.flatMap { source in
            ids.filter { $0 != source }.map {
                #"{"source_id":"\#(source)","target_id":"\#($0)","relation":"related_to","created_at":""}"#
            }
        }
        _ = await contract.send(
            "POST", "/api/v1/import", json: #"{"memories":[],"links":[\#(links.joined(separator: ","))]}"#)
        let exported = try await Self.collected(contract.send("GET", "/api/v1/export"))["links"]?.arrayValue ?? []
        #expect(exported.count == 40 * 39 && Set(exported).count == exported.count)
        #expect(await contract.send("GET", "/api/v1/memories/\(ids[0])").json["links"]?.arrayValue?.count == 2 * 39)
    }

    @Test func `without a place for its state a large answer is refused, and small ones go on`() async throws {
        var options = StoreOptions()
        options.pinnedReadsMax = 0
        let (contract, _) = try await Self.filled(options)
        let refused = await contract.send("GET", Self.list)
        #expect(refused.status == 503 && refused.headers["retry-after"] == "1")
        #expect(await contract.send("GET", "/api/v1/memories?limit=1").json["count"] == 1)
    }

    @Test func `a large answer waits for the place of one that nobody reads`() async throws {
        var options = StoreOptions()
        options.pinnedReadsMax = 1
        let (contract, _) = try await Self.filled(options)
        let first = await contract.send("GET", Self.list)
        #expect(try await Self.collected(contract.send("GET", Self.list))["count"] == 40)
        await #expect(throws: OperationError.self) { try await Self.collected(first) }
    }

    @Test func `a growing write-ahead file first holds back new answers, and then ends those that keep it`()
        async throws
    {
        var options = StoreOptions()
        options.pinnedWALBytesMax = 4 << 20
        let (contract, _) = try await Self.filled(options)
        let store = contract.service.store
        func pin() throws -> PinnedRead? { try store.read { (reader) throws(StoreError) in try reader.pin() } }
        var number = Self.count
        func write() async throws {
            number += 1
            _ = try store.checkpoint()
            _ = try await Self.add(number, contract)
        }
        try await write()
        let stalled = try #require(try pin())
        while try pin() != nil, number < 200 { try await write() }
        #expect(try stalled.read { (reader) throws(StoreError) in try reader.count() } == 41)
        for _ in 0..<50 { try await write() }
        #expect(throws: StoreError.self) { try stalled.read { _ in } }
        let later = await contract.send("GET", Self.list)
        try await write()
        #expect(try await Self.collected(later)["count"] == 40)
    }
}
