import HTTPServer
import JSON
import Synchronization
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Export and erasure treat every table as it declares. `fill` must reach each table that is exported or erased.
@Suite struct TableRuleTests {
    /// The word in every text that is erased.
    private static let mark = "zanzibar"
    /// An import numbers rows again, and builds a request's command from its payload.
    private static let localColumns: Set = [
        "memories.row", "memories.version", "pending.number", "pending.command", "subscriptions.number",
        "record_spaces.id", "records.space", "records.version", "record_values.version", "record_texts.version",
        "record_vectors.version",
    ]

    private let node: KeyedNode

    init() throws { node = try KeyedNode().with("x-agent-id", "ann") }

    @Test func `every exported table has the same rows after an export and import`() async throws {
        _ = try await fill()
        let file = try await export()
        let lists = (file.objectValue?.members ?? []).filter { $0.value.arrayValue != nil }
        let exported = Table.all.filter { $0.export != .omitted }
        expectSame(Set(lists.map { ExportRule.list($0.key) }), Set(exported.map(\.export)))

        let copy = try APIFixture()
        copy.clock.advance(seconds: 60)
        expectSame(
            await copy.send("POST", "/api/v1/import", json: file.adding("restores", true).text).json["errors"], [])
        for table in exported {
            let original = try contents(of: table, in: node.service)
            let imported = try contents(of: table, in: copy.service)
            #expect(!original.isEmpty, "fill() leaves \(table.name) empty")
            #expect(imported == original, "\(table.name)")
        }
    }

    @Test func `an erased text is in no column of any table`() async throws {
        let ids = try await fill()
        let vectorTables = Table.all.filter { $0.erase == .vectors }
        try await leaveSweepAndDeadLetter(of: ids[0])
        // `MoveErasureTests` fills the other tables with positions, which only a fleet uses.
        expectSame(try markedTables(), Table.all.filter { $0.erase == .text || $0.name == "record_sweeps" }.map(\.name))
        expectSame(try vectorTables.filter { try rows(of: $0, in: node.service).isEmpty }.map(\.name), [])

        for id in ids { await expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}") }
        await expect(202, "POST /api/v2/erase", "{'space':['notes'],'wait_ms':0}")
        expectSame(try markedTables(), [])
        expectSame(try vectorTables.filter { try !rows(of: $0, in: node.service).isEmpty }.map(\.name), [])
    }

    @Test func `a rejection that arrives after an erasure does not bring the text back`() async throws {
        let id = try await store("late")
        await expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        try await recordRejection(of: id)
        expectSame(try rows(of: .deadLetters, in: node.service).count, 1)
        // The second erasure scrubs the rejection's log entry.
        expectSame(try rows(of: .erasures, in: node.service).count, 2)
        expectSame(try markedTables(), [])
    }

    // MARK: Reading tables

    private func export() async throws -> JSONValue {
        let response = await node.call("GET export", by: nil)
        final class Body: Sendable { let bytes = Mutex<[UInt8]>([]) }
        let body = Body()
        try await response.stream?(BodyWriter { piece in body.bytes.withLock { $0 += piece } })
        return try JSONValue.parse(response.body + body.bytes.withLock { $0 })
    }

    /// Returns every row with all columns that the database has, whether or not they are declared.
    private func rows(of table: Table, in service: LocalService) throws -> [[(column: String, value: Value)]] {
        try service.store.read { reader throws(StoreError) in
            let columns = try reader.database.rows("PRAGMA table_info(\(table.name))", []) { $0.text(1) }
            return try reader.database.rows("SELECT * FROM \(table.name)", []) { row in
                columns.enumerated().map { (column: "\(table.name).\($1)", value: row.value(Int32($0))) }
            }
        }
    }

    private func contents(of table: Table, in service: LocalService) throws -> [String] {
        try rows(of: table, in: service).map { row in "\(row.filter { !Self.localColumns.contains($0.column) })" }
            .sorted()
    }

    private func markedTables() throws -> [String] {
        func isMarked(_ value: Value) -> Bool {
            (value.asBytes + Array(value.asText.utf8)).firstRange(of: Array(Self.mark.utf8)) != nil
        }
        return try Table.all.filter {
            try rows(of: $0, in: node.service).joined().map(\.value).contains(where: isMarked)
        }
        .map(\.name)
    }

    // MARK: Filling tables

    /// - Returns: The ids of the memories and requests that have the mark.
    private func fill() async throws -> [String] {
        let mark = Self.mark
        await expect(201, "POST subscriptions", "{'namespace':'notes','secret':'s'}")
        let first = try await store("first", ",'ttl_secs':900")
        let decomposed = try await store("cafe\u{301}")
        let archived = try await store("archived")
        await node.with("idempotency-key", "k").expect(
            200, "PUT memories/\(decomposed)", "{'content':'\(mark) 2'}", by: nil)
        let shared = try await storeShared()
        await linkTwice(first, decomposed)
        try await linkSigned(first, shared)
        await expect(201, "POST links", "{\(ends(first, archived))}")
        await expect(200, "POST archive", "{'ids':['\(archived)']}")
        try await embed(first, TextDigest(title: "\(mark) first", content: mark))
        let entity = await expect(
            201, "POST entities", "{'canonical_name':'e','namespace':'notes','aliases':['\(mark)']}")
        await expect(201, "POST namespaces", "{'namespace':'law','governance':{'write':'approve'}}")
        let request = await node.store(202, mark, in: "law", by: nil)
        let record = "'key':'\(mark)','value':'\(mark)','text':'\(mark)','vector':[3,4],'ttl_secs':900"
        await expect(200, "POST /api/v2/write", "{'steps':[{'op':'put','space':['notes'],\(record)}]}")
        return [first, decomposed, archived, shared, request, try #require(entity["entity_id"]?.stringValue)]
    }

    private func leaveSweepAndDeadLetter(of id: String) async throws {
        let prefix = "\(Self.mark) "
        let padding = String(repeating: "x", count: 60_000)
        let puts = (0..<30).map { "{'op':'put','space':['notes'],'key':'\(prefix)\($0)\(padding)','value':1}," }
        let deletion = "{'op':'delete_prefix','space':['notes'],'key_prefix':'\(prefix)'}"
        await expect(200, "POST /api/v2/write", "{'steps':[\(puts.joined())\(deletion)]}")
        try await recordRejection(of: id)
    }

    private func recordRejection(of id: String) async throws {
        let letter = DeadLetter(change: 1, kind: "stored", id: id, reason: "answered 400: bad tag \(Self.mark)")
        let progress = RecordProgressCommand(
            peers: [.init(address: "peer", deadLetters: [letter])], at: "2026-01-01T00:00:00+00:00")
        let envelope = CommandEnvelope(timeNanoseconds: node.clock.nanoseconds, command: .recordProgress(progress))
        _ = try await node.service.submit(envelope, timeoutMilliseconds: 1_000)
    }

    @discardableResult
    private func expect(
        _ status: Int, _ line: String, _ json: String? = nil, at location: SourceLocation = #_sourceLocation
    ) async -> JSONValue {
        await node.expect(status, line, json, by: nil, at: location)
    }

    private func fields(_ title: String) -> String {
        let mark = Self.mark
        return "'namespace':'notes','title':'\(mark) \(title)','content':'\(mark)',"
            + "'tags':['\(mark)'],'metadata':{'note':'\(mark)'}"
    }

    private func store(_ title: String, _ more: String = "") async throws -> String {
        let stored = await expect(201, "POST memories", "{\(fields(title))\(more)}")
        return try #require(stored["id"]?.stringValue)
    }

    /// Stores a memory that a federation peer also has under another id, which leaves a title claim.
    private func storeShared() async throws -> String {
        let id = try await store("shared")
        let row = """
            {'id':'of-peer',\(fields("shared").replacing("'content':'", with: "'content':'other ")),\
            'tier':'mid','priority':5,'confidence':1,'source':'api',\
            'access_count':0,'created_at':\(KeyedNode.day),'updated_at':\(KeyedNode.day)}
            """
        await expect(200, "POST sync/push", "{'sender_agent_id':'peer','memories':[\(row)]}")
        return id
    }

    private func ends(_ source: String, _ target: String) -> String {
        "'source_id':'\(source)','target_id':'\(target)','relation':'related_to'"
    }

    private func linkTwice(_ source: String, _ target: String) async {
        for path in ["links", "kg/invalidate", "links"] {
            let response = await node.call("POST \(path)", "{\(ends(source, target))}", by: nil)
            #expect(response.status < 300, "\(response.text)")
            node.clock.advance(seconds: 1)
        }
    }

    private func linkSigned(_ source: String, _ target: String) async throws {
        let secret = [UInt8](repeating: 7, count: 32)
        let publicKey = hexadecimal(try Ed25519.publicKey(of: secret))
        await expect(201, "POST /api/v2/signers", "{'public_key':'\(publicKey)'}")
        let message = MemorySignature.message(source: source, target: target, relation: "related_to")
        let signature = MemorySignature(signer: "ann", bytes: try Ed25519.sign(message, with: secret))
        await expect(201, "POST links", "{\(ends(source, target)),'signature':\(signature.json.text)}")
    }

    /// Gives a memory a row in both vector tables, which needs two models.
    private func embed(_ id: String, _ text: TextDigest) async throws {
        let entry = TextVectors.Entry(text: text, vector: [0, 0, 0x80, 0x3f])
        let commands: [Command] = [
            .setVectors(SetVectorsCommand(model: "old", items: [.init(id: id, entry: entry)])),
            .setPassages(SetPassagesCommand(model: "new", items: [.init(id: id, text: text, vectors: [[0.6, 0.8]])])),
        ]
        for command in commands {
            let envelope = CommandEnvelope(timeNanoseconds: node.clock.nanoseconds, command: command)
            expectSame(try await node.service.submit(envelope, timeoutMilliseconds: 1_000).outcome, .counted(1))
        }
    }
}
