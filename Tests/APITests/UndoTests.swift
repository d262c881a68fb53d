import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Undo and revert give back the earlier state, and a plan says what its execution does.
@Suite struct UndoTests {
    private var node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withTeams()
        await node.grant("rita", "write:red/**")
    }

    private func store(_ title: String, _ more: String = "", by agent: String = "red") async -> String {
        await node.store(201, title, in: "red", more, by: agent)
    }

    private func update(_ id: String, _ json: String, by agent: String = "rita") async {
        await node.expect(200, "PUT memories/\(id)", json, by: agent)
    }

    private func remove(_ id: String, archives: Bool = false, by agent: String = "rita") async {
        await node.expect(
            200, archives ? "POST archive" : "DELETE memories/\(id)", archives ? "{'ids':['\(id)']}" : nil, by: agent)
    }

    private func correct(_ id: String, _ text: String) async -> String {
        await node.call("POST /api/v2/memories/\(id)/correct", "{'content':'\(text)'}", by: "red").json["id"]?
            .stringValue ?? ""
    }

    private func setPolicy(_ rules: String, on name: String = "red") async {
        await node.expect(201, "POST namespaces", "{'namespace':'\(name)','governance':{\(rules)}}", by: "red")
    }

    private func history(_ id: String) async -> JSONValue {
        await node.expect(200, "GET /api/v2/memories/\(id)/history", by: "root")
    }

    @discardableResult
    private func revertToFirst(_ status: Int, _ id: String, by agent: String = "rita") async -> JSONValue {
        let version = await history(id)["versions"]?.arrayValue?.last?["version"]?.text ?? ""
        return await node.expect(status, "POST /api/v2/memories/\(id)/revert", "{'version':\(version)}", by: agent)
    }

    /// The exported rows, without the fields that record the last write.
    private func state() async -> [String] {
        let export = await node.expect(200, "GET export", by: "root")
        let lists = ["memories", "links", "archived", "archived_links", "aliases", "set_lives", "standards"]
        return lists.flatMap { list in
            (export[list]?.arrayValue ?? []).map { row in
                var fields = row.objectValue ?? JSONObject()
                fields["updated_at"] = nil
                return list + fields.text
            }
        }.sorted()
    }

    /// Executes a plan, and expects each step to end as it says.
    /// - Returns: the sorted actions.
    @discardableResult
    private func undo(_ agent: String = "rita", _ query: String = "", by caller: String = "red") async -> [String] {
        let plan = await node.expect(200, "GET /api/v2/undo?since=2020-01-01&agent_id=\(agent)\(query)", by: caller)
        for step in plan["steps"]?.arrayValue ?? [] where step["action"] != "skip" {
            let (id, body) = (
                step["id"]?.stringValue ?? "", step["version"].map { "{'version':\($0.text),'alone':true}" }
            )
            let deletion = "DELETE memories/\(id)" + (step["as_owner"] == true ? "?as_owner=true" : "")
            await node.with("if-match", "\"\(step["current_version"]?.text ?? "")\"").expect(
                step["needs_approval"] == true ? 202 : 200,
                body == nil ? deletion : "POST /api/v2/memories/\(id)/revert", body, by: caller)
        }
        return plan.column("action", of: "steps")
    }

    @Test(arguments: [",'tier':'short'", ",'ttl_secs':600", ",'tier':'long'"])
    func `an undo gives back tier, expiry and age after any two changes`(lifetime: String) async {
        let edits = ["{'tier':'long'}", "{'expires_at':'2200-01-01T00:00:00Z'}", "{'namespace':'red/trash'}", nil]
        var ids: [String] = []
        for number in 0..<16 { ids.append(await store("t\(number)", lifetime)) }
        let before = await state()
        node.clock.advance(seconds: 5)
        for (number, id) in ids.enumerated() {
            if let edit = edits[number / 4] { await update(id, edit) }
            if number % 4 > 0 { await remove(id, archives: number % 4 > 1) }
            if number % 4 == 3 { await node.expect(200, "POST archive/\(id)/restore", by: "rita") }
        }
        await undo()
        expectSame(await state(), before)
    }

    @Test(arguments: [[4], [1], [1, 2, 3], [3, 2, 1], [2, 1, 3], [2, 3, 4, 1, 0]], [false, true])
    func `an undo gives back the links of a chain of corrections`(removed: [Int], archives: Bool) async {
        var ids = [await store("port")]
        for text in ["23", "24", "2222", "49222"] { ids.append(await correct(ids[ids.count - 1], text)) }
        let before = await state()
        node.clock.advance(seconds: 5)
        for position in removed { await remove(ids[position], archives: archives) }
        await undo()
        expectSame(await state(), before)
    }

    @Test mutating func `a memory that was deleted before the upgrade comes back with its links`() async throws {
        let old = await store("port")
        // A correction that inherits tags or metadata would need level 16.
        let body = "{'content':'49222','tags':[],'metadata':{}}"
        let corrected = await node.call("POST /api/v2/memories/\(old)/correct", body, by: "red")
        let correction = try #require(corrected.json["id"]?.stringValue)
        let before = await state()
        for id in [correction, old] { await remove(id) }
        let upgraded = try LocalService(featureLevel: FeatureLevel.fleet)
        for var envelope in node.service.submitted {
            envelope.options?.intent = nil
            _ = try await upgraded.submit(envelope, timeoutMilliseconds: 1_000)
        }
        try upgraded.raise(to: FeatureLevel.max)
        node = try KeyedNode(ahead: upgraded)
        for id in [correction, old] { await revertToFirst(200, id) }
        expectSame(await state(), before)
    }

    @Test(arguments: [false, true], [false, true])
    func `the plan and the answer name what a deletion took before an import`(
        deletesAgain: Bool, readsFailAfterCommit: Bool
    ) async throws {
        let entity = await node.expect(
            201, "POST entities", "{'canonical_name':'Ada','namespace':'red','aliases':['al']}", by: "red")
        let id = try #require(entity["entity_id"]?.stringValue)
        let lost = await store("lost")
        let relinked = await store("relinked")
        let hidden = await node.store(201, "hidden", in: "blue", "", by: "blue")
        func link(_ source: String) async {
            await node.expect(201, "POST links", "{'source_id':'\(source)','target_id':'\(id)'}", by: "root")
        }
        for source in [lost, relinked, hidden] { await link(source) }
        await remove(id, by: "root")
        let dates = "'created_at':'2026-01-01T00:00:00Z','updated_at':'2026-01-01T00:00:00Z'"
        let row = "{'id':'\(id)','namespace':'red','tier':'long','title':'Ada','content':'new',\(dates)}"
        await node.expect(200, "POST import", "{'memories':[\(row)]}", by: "root")
        await link(relinked)
        if deletesAgain { await remove(id, by: "root") }
        let plan = await node.expect(200, "GET /api/v2/undo?since=2020-01-01&agent_id=root", by: "red")
        let warning =
            "the memory was deleted and stored again, so these are not restored: link \(lost) related_to \(id), alias al"
        expectSame(plan.column("warning", of: "steps"), [warning])
        if readsFailAfterCommit { node.service.failReadsAfterNextWrite(.unavailable(reason: "busy")) }
        expectSame(await revertToFirst(200, id, by: "red")["warning"]?.stringValue, warning)
    }

    @Test func `a revert does not warn of a link that came back and was then removed`() async {
        let id = await store("target")
        let link = "{'source_id':'\(await store("source"))','target_id':'\(id)','relation':'related_to'}"
        await node.expect(201, "POST links", link, by: "red")
        await remove(id)
        await revertToFirst(200, id)
        await node.expect(200, "DELETE links", link, by: "red")
        await update(id, "{'content':'new'}")
        expectSame(await revertToFirst(200, id)["warning"], nil)
    }

    @Test func `an undo gives back the aliases of a deleted entity`() async {
        let entity = await node.expect(
            201, "POST entities", "{'canonical_name':'Ada','namespace':'red','aliases':['al']}", by: "red")
        let before = await state()
        await remove(entity["entity_id"]?.stringValue ?? "")
        await undo()
        expectSame(await state(), before)
    }

    @Test func `a summary supersedes what its sources did, until it is undone`() async {
        let (old, other) = (await store("port"), await store("other"))
        let correction = await correct(old, "49222")
        let before = await state()
        let summary = await node.expect(
            201, "POST consolidate", "{'ids':['\(correction)','\(other)'],'title':'s','summary':'s','namespace':'red'}",
            by: "rita")
        let links = await node.expect(200, "GET links/\(old)", by: "red")
        expectSame(links.column("source_id", of: "links"), [summary["id"]?.stringValue ?? ""])
        await undo()
        expectSame(await state(), before)
    }

    @Test func `an undo keeps a summary whose source it does not bring back`() async {
        let (edited, other) = (await store("a"), await store("b"))
        for agent in ["rita", "red"] { await update(edited, "{'content':'by \(agent)'}", by: agent) }
        let summary = await node.expect(
            201, "POST consolidate", "{'ids':['\(edited)','\(other)'],'title':'s','summary':'s','namespace':'red/s'}",
            by: "rita")
        expectSame(await undo("rita", "&namespace=red/s"), ["skip"])
        expectSame(await undo(), ["revert", "skip", "skip"])
        await node.expect(200, "GET memories/\(summary["id"]?.stringValue ?? "")", by: "red")
    }

    @Test func `an undo brings back a memory that expired only because of the agent`() async {
        let (permanent, brief) = (await store("a", ",'tier':'long'"), await store("b", ",'ttl_secs':5"))
        await update(permanent, "{'expires_at':'2026-01-02T03:04:08Z'}")
        await update(brief, "{'priority':1}")
        node.clock.advance(seconds: 10)
        await node.expect(200, "POST gc", by: "root")
        expectSame(await undo(), ["revert", "skip"])
        #expect(await node.expect(200, "GET memories/\(permanent)", by: "red")["expires_at"]?.stringValue == nil)
    }

    @Test func `an undo leaves standards alone`() async {
        await setPolicy("'write':'approve','delete':'any','approver':{'agent':'root'}", on: "red/**")
        expectSame(await undo("red", by: "root"), ["skip"])
        await node.store(202, in: "red/a", by: "rita")
    }

    @Test(arguments: ["red", "red/**"])
    func `a policy's owner can undo, and others are told that they cannot`(name: String) async {
        await setPolicy("'write':'any'", on: name)
        let id = await store("t", by: "rita")
        expectSame(await undo(by: "root"), ["skip"])
        await node.expect(403, "DELETE memories/\(id)", by: "red")
        expectSame(await undo(), ["delete"])
    }

    @Test func `an undo that waits for approval gives back the same state`() async {
        let ids = [await store("a", ",'ttl_secs':600"), await store("b", ",'ttl_secs':600")]
        _ = await correct(ids[1], "new")
        let before = await state()
        await update(ids[0], "{'tier':'long'}")
        await remove(ids[1])
        await setPolicy("'write':'approve'")
        await undo()
        for id in await node.expect(200, "GET pending", by: "root").column("id", of: "pending") {
            await node.expect(200, "POST pending/\(id)/approve", by: "root")
        }
        expectSame(await state().filter { !$0.contains("standard") }, before)
    }

    @Test func `a move is undone from the namespace that it left`() async {
        await update(await node.store(in: "red/ops", by: "red"), "{'namespace':'red/trash'}")
        expectSame(await undo("rita", "&namespace=red/ops"), ["revert"])
    }

    @Test func `a plan frees titles first, and skips a memory whose title stays taken`() async {
        var ids: [String] = []
        for number in 1...5 { ids.append(await store("t\(number)")) }
        for (number, id) in ids.enumerated() { await update(id, "{'title':'t\(number)'}") }
        await remove(await store("taken"))
        _ = await store("taken")
        expectSame(await undo(), Array(repeating: "revert", count: 5) + ["skip"])
    }

    @Test(arguments: [false, true])
    func `a revert cannot take an id from the team that had it last`(archives: Bool) async {
        let id = await store("t")
        await update(id, "{'namespace':'blue'}", by: "root")
        await remove(id, archives: archives, by: "blue")
        await revertToFirst(404, id)
        await node.grant("reader", "write:red/** read:blue/**")
        await revertToFirst(403, id, by: "reader")
    }

    @Test func `neither restore nor revert promotes without approval`() async {
        await setPolicy("'write':'any','promote':'approve'")
        let id = await store("t", ",'tier':'short'", by: "rita")
        await remove(id, archives: true)
        await node.expect(403, "POST archive/\(id)/restore", by: "rita")
        expectSame(await revertToFirst(200, id)["tier"], "short")
    }

    @Test func `the history names the previous version only while it is kept`() async {
        await node.expect(200, "PUT /api/v2/retention", "{'namespace_bytes':2000}", by: "root")
        let (id, other) = (await node.store(in: "red/drafts", by: "red"), await store("other"))
        for edit in ["{'content':'2'}", "{'namespace':'red'}", "{'content':'3'}"] { await update(id, edit) }
        let whole = await history(id)
        expectSame(whole["previous_version"], whole["versions"]?.arrayValue?[1]["version"])
        for round in 0..<20 { await update(other, "{'content':'\(round)'}") }
        let trimmed = await history(id)
        expectSame(trimmed["versions"]?.arrayValue?.count, 2)
        #expect(trimmed["previous_version"]?.isNull == true)
    }
}
