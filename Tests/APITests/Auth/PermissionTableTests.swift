import Foundation
import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MCP
@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// Calls every route, tool and stream in the table of docs/reference/permissions.md with every kind of key.
struct PermissionTableTests {
    struct Entry: CustomTestStringConvertible {
        var name: String
        var needs: String
        var fleetClass = ""
        var role: String? { Access.all.names.first { needs.contains("`\($0)`") } }
        var testDescription: String { name }
    }

    static func entries() throws -> [Entry] {
        let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path
        let page = try String(contentsOfFile: folder + "/../../../docs/reference/permissions.md", encoding: .utf8)
        return (page.splitOnce("| route | MCP |")?.after ?? "").split(separator: "\n").dropFirst(2).flatMap {
            line -> [Entry] in
            let cells = line.components(separatedBy: "|")
            let names = (cells[1] + cells[2]).components(separatedBy: "`").filter { $0.contains(where: \.isLetter) }
            return names.map {
                Entry(name: $0, needs: cells[3], fleetClass: cells[4].trimmingCharacters(in: .whitespaces))
            }
        }
    }

    static var names: [String] { Route.all.map(\.label) + Array(Tool.named.keys) + Array(methods.keys) + ["POST /mcp"] }

    @Test func `the table lists every route and tool exactly once`() throws {
        expectSame(try Self.entries().map(\.name).sorted(), Self.names.sorted())
    }

    @Test(arguments: try entries())
    func `each entry requires its role and reveals nothing to a key of another namespace`(entry: Entry) async throws {
        let (node, without) = (try await Self.makeNode(hasVault: true), try await Self.makeNode(hasVault: false))
        let before = await Self.protectedRows(node)
        for key in [nil, "unknown", "revoked", "expired"] {
            let response = await Self.call(entry, node, by: key)
            #expect(
                entry.needs.contains("nothing")
                    ? response.status == 200 : response.text == #"{"error":"missing or invalid API key"}"#)
        }
        for isAimed in [true, false] {
            let seen = await Self.call(entry, node, by: "other", isAimed: isAimed)
            let baseline = await Self.call(entry, without, by: "other", isAimed: isAimed)
            expectSame("\(seen.status) \(seen.text)", "\(baseline.status) \(baseline.text)")
        }
        guard let role = entry.role else { return expectSame(await Self.call(entry, node, by: "other").status, 200) }
        let others = Access.roles.filter { !$0.value.implied.names.contains(role) }.map { "\($0.key):**" }
        await node.grant("lacking", others.joined(separator: " "))
        let refused = await Self.call(entry, node, by: "lacking")
        #expect(refused.reportsMissingPermission, "\(refused.text)")
        if entry.needs.contains("**") {
            expectSame(await Self.call(entry, node, by: "other").reportsMissingPermission, true)
        }
        expectSame(await Self.protectedRows(node), before)

        // Success with the right key proves that the requests above were refused for their keys, not for being
        // malformed.
        let patterns =
            entry.needs.contains("**")
            ? ["**"] : role == "notify" ? ["_messages/owner"] : ["vault/**", "_registers/vault"]
        await node.grant("owner", patterns.map { "\(role):\($0)" }.joined(separator: " "))
        let served = await Self.call(entry, node, by: "owner")
        let lacksPart =
            ["not available on this node", "embedder", "is in no fleet"].contains { served.text.contains($0) }
            || (["peers", "{erasure}"].contains(where: entry.name.hasSuffix) && served.status == 404)
        let hasFailed = ["\"isError\"", "\"error\"", "\"errors\":[\""].contains { served.text.contains($0) }
        #expect(lacksPart || (served.status < 300 && !hasFailed), "\(served.status) \(served.text)")
    }

    // MARK: Two stores that differ only in the namespace "vault"

    private static func makeNode(hasVault: Bool) async throws -> KeyedNode {
        let node = try await KeyedNode.withRootKey()
        try await fill(node, hasVault: hasVault) { node.clock.advance(seconds: 1) }
        return node
    }

    static func fill(_ node: KeyedNode, hasVault: Bool, passOneSecond: () -> Void) async throws {
        let day = KeyedNode.day
        await node.grant("other", "admin:vaul/**")
        await node.grant("revoked", "admin:**")
        await node.grant("expired", "admin:**", ",'ttl_secs':1")
        await node.expect(200, "DELETE " + KeyedNode.path("revoked"), by: "root")
        passOneSecond()
        for agent in ["lacking", "owner"] {
            await node.expect(201, "POST agents", "{'agent_id':'\(agent)','agent_type':'human'}", by: "root")
        }
        await node.expect(201, "POST /api/v2/signers", signer, by: "root")
        await node.expect(200, "PUT /cluster/v1/registers/\(hasVault ? "vault" : "else")", "1", by: "root")
        let holder = KeyedNode.body("holder", "write:**").replacing("'holder'", with: "'owner'")
        await node.expect(201, "POST \(KeyedNode.keys)", holder, by: "root")
        await node.expect(
            200, "POST /api/v2/leases/\(hasVault ? "vault" : "else")%2Fjob", "{'ttl_secs':9}", by: "holder")
        let put = "{'steps':[{'op':'put','space':['\(hasVault ? "vault" : "else")'],'key':'k','value':1}]}"
        await node.expect(200, "POST /api/v2/write", put, by: "root")
        let rows = ["m1", "m2", "m3"].map { KeyedNode.row($0, in: "vault", ",'metadata':{'scope':'collective'}") }
        let links = [("m1", "m2"), ("m0", "m1"), ("m2", "m0")].map {
            "{'source_id':'\($0.0)','target_id':'\($0.1)','relation':'related_to','created_at':\(day)}"
        }
        let vault = """
            ,\(rows.joined(separator: ","))],'links':[\(links.joined(separator: ","))],
            'archived':[\(KeyedNode.row("gone", in: "vault", ",'archived_at':\(day),'archive_reason':'r'"))],
            'aliases':[{'entity_id':'m1','alias':'lantern','created_at':\(day)}],
            'standards':[{'namespace':'vault','standard_id':'m3','parent_namespace':'above','updated_at':\(day)}],
            'restores':true,
            'subscriptions':[{'id':'hook','url':'http://localhost/_ns/x','events':'*','created_by':'owner',
            'namespace_filter':'vault','created_at':\(day)}],
            'pending':[{'id':'wish','action_type':'delete','memory_id':'m2','namespace':'vault','payload':{},
            'requested_by':'x','requested_at':\(day),'status':'pending','approvals':[]},
            {'id':'refused','action_type':'delete','memory_id':'m2','namespace':'vault','payload':{},
            'requested_by':'x','requested_at':\(day),'status':'rejected','approvals':[]}
            """
        let made = await node.expect(
            200, "POST import", "{'memories':[\(KeyedNode.row("m0", in: "vaul"))\(hasVault ? vault : "")]}", by: "root")
        expectSame(made["errors"], [])
        // A key may see the position of the change stream, so both stores must end at the same position.
        await node.grant("spare", "read:**")
    }

    /// Returns all exported rows except those that the key `other` may change.
    static func protectedRows(_ node: KeyedNode) async -> [String] {
        // An export with records is streamed, and would have no body here.
        let lists = await node.expect(200, "GET export?records=false", by: "root").objectValue?.members ?? []
        let rows: [String] = lists.flatMap { $0.value.arrayValue ?? [] }.map(\.text)
        return rows.filter { !$0.contains("\"m0\"") && !$0.contains("\"vaul\"") }
    }

    // MARK: Requests

    private static let signer = "{'agent_id':'owner','public_key':'\(KeyedNode.hash("any"))'}"
    private static let shard = "{'name':'s1','addresses':['http://s1']}"
    private static let link = "{'source_id':'m1','target_id':'m2','relation':'related_to'}"
    private static let memory = "{'title':'title m1','content':'new','namespace':'vault'}"
    /// The token of the lease in `makeNode`, which is the time of its grant in microseconds.
    private static let token = TestClock.start / 1_000 + 1_000_000
    private static let uris = "['memory://namespaces/vault','memory://standards/vault','memory://memories/m1']"

    private static let methods: [String: String] = [
        "resources/list": "", "resources/read": "'uri':'memory://memories/m1'",
        "completion/complete": "'argument':{'name':'namespace','value':'v'}",
        "subscriptions/listen": "'notifications':{'resourceSubscriptions':\(uris)}",
        "mneme/updated": "'uris':\(uris),'after':0",
    ]

    /// Request bodies, keyed by the last segment of the path, or by method and path.
    private static let bodies: [String: String] = [
        "memories": memory, "bulk": "[\(memory)]", "check_duplicate": memory, "m1": "{'content':'new'}", "links": link,
        "erase": "{'wait_ms':0}", "revert": "{'version':VERSION}", "invalidate": link, "query": link,
        "POST /api/v2/erase": "{'space':['vault'],'wait_ms':0}",
        "vault%2Ffree": "{'ttl_secs':9}", "renew": "{'token':\(token)}", "release": "{'token':\(token)}",
        "write": "{'steps':[{'op':'pop','space':['vault']}]}", "read": "{'reads':[{'prefix':[]}]}",
        "recall": "{'context':'lantern vault'}", "correct": "{'content':'new'}",
        "init": shard, "POST /fleet/v1/shards": shard, "replace": "{'addresses':['http://s1']}",
        "subtrees": "{'pattern':'else','governance':{'write':'any'}}",
        "moves": "{'pattern':'else','to':'s2'}", "hold": "{'ttl_seconds':9}",
        "remember": "{'content':'new','namespace':'vault'}",
        "many": "{'items':[{'content':'new','namespace':'vault'}]}",
        "context": "{'namespace':'vault','query':'lantern vault'}",
        "consolidate": "{'ids':['m1','m2'],'title':'s','summary':'s','namespace':'vault'}",
        "forget": "{'pattern':'m1'}", "archive": "{'ids':['m1']}", "POST /api/v2/memories/m1/forget": "{}",
        "entities": "{'canonical_name':'e','namespace':'vault'}",
        "import": "{'memories':[\(KeyedNode.row("m1", in: "vault"))]}",
        "agents": "{'agent_id':'owner','agent_type':'system'}", "signers": signer,
        "subscriptions": "{'namespace':'vault'}", "namespaces": "{'namespace':'vault'}",
        "start": "{'namespace':'vault'}",
        "notify": "{'target_agent_id':'owner','title':'t','payload':'p'}",
        "push": "{'sender_agent_id':'p','memories':[],'deletions':['m1']}",
        "keys": KeyedNode.body("new", "read:**"), "access": "{'required':true}", "members": "{'address':'127.0.0.1:1'}",
        "model": "{'name':'e5-small-v2','force':true}", "mcp": "{'jsonrpc':'2.0','id':1,'method':'ping'}",
    ]

    private static let arguments: [String: String] = [
        "source_id": "'m1'", "target_id": "'m2'", "ids": "['m1','m2']", "relation": "'related_to'",
        "namespace": "'vault'", "namespace_filter": "'vault'",
        "agent_id": "'owner'", "target_agent_id": "'owner'", "agent_type": "'system'", "url": "'http://127.0.0.1:1/'",
        "name": "'vault/free'", "lease": "'vault/job/\(token)'",
        "pattern": "'m1'",
    ]

    private static func id(for name: String) -> String {
        if name.contains("/leases/") { return name == "POST /api/v2/leases/{name}" ? "vault%2Ffree" : "vault%2Fjob" }
        let ids: KeyValuePairs<String, String> = [
            "v2/pending": "refused", "pending": "wish", "restore": "gone", "subscri": "hook", "webhooks": "hook",
            "{ns}": "vault",
            "registers": "vault",
            "erasures": "1", "signers": "owner", "members": "2", "digests": "links",
            "keys": String(KeyedNode.hash("spare").prefix(16)),
        ]
        return ids.first { name.contains($0.key) }?.value ?? "m1"
    }

    /// - Parameter isAimed: Whether the request targets the namespace `vault`. Otherwise it targets nothing, or the
    ///   caller's own memory, which is linked to `vault` and shares an id prefix with its memories.
    static func call(
        _ entry: Entry, _ node: KeyedNode, by agent: String?, isAimed: Bool = true
    ) async -> APIResponse {
        func aimed(_ text: String) -> String {
            isAimed ? text : text.replacing("memories/m1", with: "memories/m").replacing("m1", with: "m0")
        }
        if let parameters = methods[entry.name] { return await node.rpc(entry.name, aimed(parameters), by: agent) }
        if let tool = Tool.named[entry.name] {
            let given = tool.properties.filter {
                $0.isRequired || ["pattern", "summary"].contains($0.name) || (isAimed && $0.name.hasPrefix("namespace"))
            }
            let members = given.map {
                "'\($0.name)':" + (arguments[$0.name] ?? "'\($0.name == "id" ? id(for: entry.name) : "lantern")'")
            }
            return await node.rpc(
                "tools/call", aimed("'name':'\(tool.name)','arguments':{\(members.joined(separator: ","))}"),
                profile: tool.isPlain ? "agent" : "all", by: agent)
        }
        let segments: [String] = entry.name.split(separator: "/").map {
            $0.hasPrefix("{") ? id(for: entry.name) : String($0)
        }
        let (line, last) = (segments.joined(separator: "/"), segments.last ?? "")
        let namespace = isAimed ? "namespace=vault" : ""
        if line == "GET /api/v2/subtrees" { return await node.call(line, by: agent) }
        if line == "DELETE /api/v2/subtrees" { return await node.call(line + "?pattern=else", by: agent) }
        if ["DELETE /fleet/v1/hold", "GET /fleet/v1/status"].contains(line) { return await node.call(line, by: agent) }
        if line.contains("/moves/") { return await node.call(line.replacing(last, with: "1"), by: agent) }
        if line.contains("erasable") || line.contains("v2/export") {
            return await node.call(line + "?namespace=vault", by: agent)
        }
        if line.contains("erasures") || last == "erased" { return await node.call(line, by: agent) }
        if line.hasPrefix("GET"), ["history", "retention", "feed", "model"].contains(last) {
            return await node.call(aimed(line), by: agent)
        }
        if line.hasSuffix("feed/query") { return await node.call(line, "{'text':'lantern'}", by: agent) }
        if last == "undo" { return await node.call("\(line)?agent_id=root&since=2020-01-01&\(namespace)", by: agent) }
        if line.hasPrefix("GET /api/v2/leases") { return await node.call(line, by: agent) }
        if line.hasPrefix("GET") {
            let rest =
                ["watch", "audit", "shards"].contains(last)
                ? "" : "&q=lantern&context=lantern+vault&alias=lantern&source_id=m1&topic=title+m2"
            return await node.call(aimed("\(line)?\(namespace)\(rest)"), by: agent)
        }
        guard line.hasPrefix("DELETE"), last != "links" else {
            // Both stores import in the same entry, so `m0` has the version of `m1`.
            let history = last == "revert" ? await node.call("GET /api/v2/memories/m0/history", by: "root").json : .null
            let version = history["versions"]?.arrayValue?.last?["version"]?.text ?? "1"
            let body = (bodies[line] ?? bodies[last] ?? "{}").replacing("VERSION", with: version)
            return await node.call(aimed(line), aimed(body), by: agent)
        }
        let query = last == "peers" ? "address=x" : entry.name.contains("{") || last == "model" ? "" : namespace
        return await node.call(aimed("\(line)?\(query)"), by: agent)
    }
}
