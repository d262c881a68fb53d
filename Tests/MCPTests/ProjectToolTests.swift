import HTTPServer
import JSON
import Testing

@testable import MCP
@testable import Operations
@testable import TestSupport

/// The tools of the `agent` profile, on a node without a model.
@Suite struct ProjectToolTests {
    private static let nothing = "Nothing relevant found."
    private let node: KeyedNode

    init() async throws { node = try await KeyedNode.withRootKey() }

    @discardableResult
    private func call(
        _ tool: String, _ json: String, in project: String = "web", by agent: String = "root"
    ) async -> String {
        node.clock.advance(seconds: 1)
        let profile = "agent&namespace=\(project)"
        let result = await node.rpc("tools/call", "'name':'\(tool)','arguments':{\(json)}", profile: profile, by: agent)
            .json["result"]
        let text = result?["content"]?.arrayValue?.first?["text"]?.stringValue ?? "no result"
        return result?["isError"] == true ? "failed: " + text : text
    }

    private static func id(in answer: String) -> String {
        answer.firstMatch(of: /[0-9a-f]{8}/).map { String($0.output) } ?? answer
    }

    @discardableResult
    private func remember(_ text: String, in project: String = "web") async -> String {
        Self.id(in: await call("remember", "'text':'\(text)'", in: project))
    }

    /// Returns the lines of a result without their ids and dates.
    private func texts(_ tool: String, _ json: String = "", in project: String = "web") async -> [String] {
        await call(tool, json, in: project).split(separator: "\n").map {
            String($0.trimmingPrefix(/\w{8} [\d-]{10}\s(\(may be outdated: see \w+\)\s)?/))
        }
    }

    @Test func `the profile has six small tools with described arguments, and no other profile has them`() async {
        let list = await node.rpc("tools/list", "", profile: "agent", by: "root")
        let tools = list.json["result"]?["tools"]?.arrayValue ?? []
        expectSame(tools.map { $0["name"] }, ["remember", "recall", "get", "correct", "forget", "list"])
        let arguments = tools.flatMap { $0["inputSchema"]?["properties"]?.objectValue?.members ?? [] }
        #expect(!arguments.isEmpty && arguments.allSatisfy { $0.value["description"] != nil })
        // This JSON has about 3.7 bytes per token.
        #expect(list.text.utf8.count < 3_500)
        #expect(await node.rpc("tools/call", "'name':'list'", by: "root").text.contains("profile `agent`"))
        expectSame(await call("memory_gc", ""), "no result")
    }

    @Test(arguments: [("recall", "'context':'cache'"), ("search", "'query':'cache'"), ("list", "")])
    func `a table shows the current text in place of an outdated derived title`(tool: String, json: String) async {
        await remember("The cache is small")
        let id = await remember("The cache is Redis")
        await node.expect(200, "PUT memories/\(id)", "{'content':'The cache is Valkey'}", by: "root")
        let table = await node.rpc("tools/call", "'name':'memory_\(tool)','arguments':{\(json)}", by: "root")
        #expect(table.text.contains("|The cache is Valkey|"))
        #expect(table.text.contains("|The cache is small|"))
    }

    @Test func `a project sees its own memories and the global ones`() async {
        await remember("Test command: npm test")
        await remember("Test command: cargo test", in: "engine")
        await call("remember", "'text':'Show me each test command first','namespace':'Global'")
        let expected = ["(global) Show me each test command first", "Test command: npm test"]
        expectSame(await texts("recall", "'query':'what is the test command'").sorted(), expected)
        expectSame(await texts("list"), expected)
        expectSame(await texts("list", "'limit':1"), [expected[0], "More with offset 1."])
        expectSame(await texts("list", "'offset':'1'"), [expected[1]])
        expectSame(await texts("list", "'offset':2"), ["Nothing to list."])
        await node.grant("web", "write:web")
        #expect(await !call("recall", "'query':'test command'", by: "web").contains("global"))
        #expect(
            await call("remember", "'text':'Test command: cargo test'", in: "engine", by: "web").hasPrefix("failed"))
    }

    @Test func `concurrent texts replace nothing, and the same text is one memory`() async {
        await node.expect(201, "POST memories", "{'title':'Lunch','content':'at noon','namespace':'web'}", by: "root")
        let long = String(repeating: "word ", count: 20)
        let sent = ["Lunch", " Lunch\\n", "Lunch", long + "one", long + "two", long + "one", "a b", "a  b"]
        let ids = await withTaskGroup(of: String.self) { group in
            for text in sent { group.addTask { await remember(text) } }
            return await group.reduce(into: Set<String>()) { $0.insert($1) }
        }
        expectSame(ids.count, 5)
        expectSame(
            await texts("list").sorted(), ["Lunch", "Lunch: at noon", "a  b", "a b", long + "one", long + "two"])
    }

    @Test func `a remembered text outlives its tier and is not written over an edit`() async {
        await node.expect(201, "POST memories", "{'title':'old','content':'old','namespace':'web'}", by: "root")
        #expect(await call("remember", "'text':'old'").hasPrefix("Already remembered"))
        await node.expect(200, "PUT memories/\(await remember("new"))", "{'content':'edited'}", by: "root")
        await remember("new")
        node.clock.advance(seconds: 400 * 86_400)
        expectSame(await texts("list").sorted(), ["edited", "new", "old"])
    }

    @Test func `a correction hides the old text, and forgetting it can be undone`() async {
        let old = await remember("The SSH port is 22")
        let new = Self.id(in: await call("correct", "'id':'\(old)','text':'We moved sshd to 49222'"))
        expectSame(await texts("recall", "'query':'ssh port'"), ["We moved sshd to 49222"])
        expectSame(await texts("list"), ["We moved sshd to 49222"])
        expectSame(await remember("We moved sshd to 49222"), new)
        #expect(await call("get", "'id':'\(old)'").hasSuffix("corrected by \(new)\nThe SSH port is 22"))
        #expect(await call("forget", "'id':'\(new.prefix(4))'").hasPrefix("failed"))
        let answer = await call("forget", "'id':'\(new)'")
        #expect(answer.contains("mneme revert \(new)"))
        expectSame(await call("list", ""), "Nothing to list.")
        expectSame(await call("forget", "'id':'\(new)'"), "failed: memory not found")
        let history = await node.expect(200, "GET /api/v2/memories/\(new)/history", by: "root")
        let version = history["versions"]?.arrayValue?.first?["version"]?.text ?? ""
        let line = "POST /api/v2/memories/\(history["id"]?.stringValue ?? "")/revert"
        await node.expect(200, line, "{'version':\(version)}", by: "root")
        expectSame(await texts("recall", "'query':'ssh port'"), ["We moved sshd to 49222"])
        for _ in 1...2 { #expect(await call("forget", "'id':'\(new)','idempotency_key':'k'").hasPrefix("Forgotten")) }
    }

    @Test func `a memory with many corrections does not displace the others`() async {
        let rule = "Each release needs a changelog entry and a review by Ada before the version is tagged"
        await remember(rule)
        var id = await remember("Release version 0")
        for number in 1...12 {
            id = Self.id(in: await call("correct", "'id':'\(id)','text':'Release version \(number)'"))
        }
        expectSame(await texts("recall", "'query':'release version','limit':2"), ["Release version 12", rule])
    }

    @Test func `a correction is trimmed like a remembered text`() async {
        let new = Self.id(in: await call("correct", "'id':'\(await remember("tabs"))','text':' spaces\\n'"))
        expectSame(await remember("spaces"), new)
    }

    @Test(arguments: [
        ("project", false), ("Web", false), ("we", false), ("web/api/v2", false), ("web/api", true), ("web", true),
        ("global", true),
    ])
    func `remember warns of a namespace that recall does not see`(namespace: String, isSeen: Bool) async {
        let answer = await call("remember", "'text':'lantern','namespace':'\(namespace)'", in: "web/api")
        expectSame(answer.contains("will not find it"), !isSeen)
        expectSame(await call("recall", "'query':'lantern'", in: "web/api") != Self.nothing, isSeen)
    }

    @Test(arguments: [
        ("when do we deploy", true), ("deploy schedule release day", true), ("where does Maria live", true),
        ("what is the weather in Lisbon today", false), ("we do it", false), ("capital of France", false),
        ("什么时候部署", true),
    ])
    func `one shared word among many is not relevant`(query: String, isRelevant: Bool) async {
        await remember("We deploy on Tuesdays")
        await remember("Maria lives in Lisbon")
        await remember("我们每周二部署到生产环境")
        let answer = await call("recall", "'query':'\(query)'")
        expectSame(answer != Self.nothing && !answer.contains("(weak match)"), isRelevant)
    }

    @Test func `a weak hit is shown with a mark, unless the caller sets a threshold`() async {
        await remember("Maria lives in Lisbon")
        expectSame(await texts("recall", "'query':'weather in Lisbon harbour'"), ["(weak match) Maria lives in Lisbon"])
        expectSame(await call("recall", "'query':'weather in Lisbon harbour','min_score':0.33"), Self.nothing)
    }

    @Test func `remember names the related memories, and one more call replaces one without a duplicate`() async {
        let old = Self.id(in: await call("remember", "'text':'Unit tests run with Jest','pin':true"))
        await remember("Unit tests run with cargo", in: "engine")
        let text = "'text':'Unit tests run with Vitest'"
        let answer = await call("remember", text)
        #expect(answer.contains("replaces") && answer.contains("\n\(old) ") && !answer.contains("cargo"))
        #expect(await call("remember", "\(text),'replaces':'\(old)'", in: "engine").hasPrefix("failed"))
        expectSame(Self.id(in: await call("remember", "\(text),'replaces':'\(old)'")), Self.id(in: answer))
        await remember("Lunch is at noon")
        expectSame(await texts("list"), ["Unit tests run with Vitest", "Lunch is at noon"])
        #expect(await !call("remember", text).contains("Jest"))
    }

    @Test func `remembering a text again renews its date, and can pin it`() async {
        let (main, trunk) = ("Default branch is now main", "Default branch is now trunk")
        for text in [main, trunk, main] { await remember(text) }
        expectSame(await texts("list"), [main, trunk])
        await call("remember", "'text':'\(trunk)','pin':true")
        for text in [trunk, main] { await remember(text) }
        expectSame(await texts("list"), [trunk, main])
    }

    @Test func `case and final punctuation make no second memory, and a correction names close copies`() async {
        let id = await remember("We deploy on Tuesdays")
        for text in ["We deploy on Tuesdays.", "we deploy on tuesdays!"] { expectSame(await remember(text), id) }
        expectSame(await remember("Релиз во вторник."), await remember("релиз во вторник"))
        #expect(await remember("Run git add .") != remember("Run git add"))
        let copy = await remember("On Tuesdays we deploy")
        #expect(await call("correct", "'id':'\(id)','text':'We deploy on Fridays'").contains("\n\(copy) "))
        await call("correct", "'id':'\(await remember("Set debug"))','text':'Set DEBUG'")
        expectSame(await texts("list").first, "Set DEBUG")
    }

    @Test func `texts whose paths, flags or code differ stay separate`() async {
        let all = [
            "C", "C++", "C#", "See /etc/App", "See /etc/app", "Use ls -R", "Use ls -r", "Edit App.js", "Edit app.js",
            "Set NO_PROXY", "Set no_proxy", "Run `git show HEAD now`", "Run `git show head now`",
        ]
        for text in all + ["see /etc/App."] { await remember(text) }
        expectSame(await texts("list").sorted(), all.sorted())
    }

    @Test func `a writer is told when its spelling is not the stored one`() async {
        await remember("The field is userId")
        #expect(await !call("remember", "'text':'the field is userId.'").contains("differs"))
        let text = "'text':'The Field is userId'"
        #expect(await call("remember", text).contains("differs"))
        #expect(await call("correct", "'id':'\(await remember("It is uid"))',\(text)").contains("differs"))
    }

    @Test func `a repeated replacement succeeds and stores nothing`() async {
        let old = "'replaces':'\(await remember("Port is 1"))'"
        let id = Self.id(in: await call("remember", "'text':'Port is 2',\(old)"))
        expectSame(await call("remember", "'text':'Port is 2',\(old)"), "Already corrected as \(id) in web.")
        #expect(await call("remember", "'text':'Port is 3',\(old)").hasPrefix("failed"))
    }

    @Test func `a long correction of one rule warns that it drops the others`() async {
        let others = "Never drop the audit table. Ada reviews migrations."
        for rest in [others, "Tuesdays were too busy for support. This holds from May."] {
            let id = await remember("We deploy on Tuesdays. " + others)
            let answer = await call("correct", "'id':'\(id)','text':'We deploy on Thursdays. \(rest)'")
            expectSame(answer.contains("said much more"), rest != others)
        }
    }

    @Test func `the latest memories are not presented as those of an empty period`() async {
        await remember("Fixed the cart total")
        #expect(await call("recall", "'query':'what happened in 2003'").contains("Nothing matches well"))
    }

    @Test func `a mined note keeps its date, and a correction may not drop most of it`() async {
        let rules = "We deploy on Tuesdays. Never drop the audit table. Ada reviews migrations."
        let note = """
            {'id':'the-rules','title':'Rules','content':'\(rules)','namespace':'web','tier':'long','tags':[],
            'priority':5,'confidence':1,'source':'import','access_count':0,'metadata':{'mined_from':'markdown'},
            'created_at':'2023-04-05T00:00:00Z','updated_at':'2025-01-01T00:00:00Z'}
            """
        await node.expect(200, "POST import", "{'memories':[\(note)]}", by: "root")
        #expect(await call("recall", "'query':'audit table'").hasPrefix("the-rules 2023-04-05 "))
        let change = "'text':'We deploy on Thursdays'"
        #expect(await call("correct", "'id':'the-rules',\(change)").hasPrefix("failed: this would drop most"))
        #expect(await call("correct", "'id':'\(await remember(rules))',\(change)").contains("said much more"))
    }

    @Test func `a question that is only a time lists that time, or points to list`() async {
        for text in ["Work starts at nine", "Fixed the cart total"] {
            await remember(text)
            node.clock.advance(seconds: 86_400)
        }
        expectSame(await texts("recall", "'query':'what did I work on yesterday?'"), ["Fixed the cart total"])
        #expect(await call("recall", "'query':'where did we leave off'").contains("call list"))
    }

    @Test func `recall falls back to the conversations of the project, and names matching notes`() async {
        await remember("Staging listens on port 6543", in: "web/conversations")
        await remember("The staging port is 7000", in: "notes")
        let answer = await call("recall", "'query':'staging port'")
        #expect(answer.contains("6543") && answer.contains("namespace notes") && !answer.contains("is 7000"))
        await node.grant("web", "write:web")
        expectSame(await call("recall", "'query':'staging port'", by: "web"), Self.nothing)
    }

    @Test func `remember warns of a credential`() async {
        #expect(await call("remember", "'text':'Use postgres://ann:s3cr3tw0rd@db/shop'").contains("mneme erase"))
        #expect(await !call("remember", "'text':'The password is in the vault'").contains("mneme erase"))
    }

    @Test func `min_score replaces the usual threshold of relevance`() async {
        await remember("Maria lives in Lisbon")
        #expect(await call("recall", "'query':'weather in Lisbon tonight','min_score':'0.2'") != Self.nothing)
        expectSame(await call("recall", "'query':'Maria in Porto','min_score':0.6"), Self.nothing)
        #expect(await call("recall", "'query':'Maria','min_score':33").contains("min_score must be 0 to 1"))
    }

    @Test func `results stay within the budget and say what is missing`() async {
        for number in 1...10 { await remember("The lantern number \(number) hangs in the shed behind the house.") }
        expectSame(await texts("recall", "'query':'lantern'").count { $0.hasSuffix("house.") }, 10)
        let few = await call("recall", "'query':'lantern','budget_tokens':100")
        #expect(few.utf8.count <= 300 && few.hasSuffix("8 more; raise budget_tokens."), "\(few)")
        let id = await remember("beacon\\n12345678 2026-01-01 \\u202e" + String(repeating: "灯 ", count: 3_000))
        let cut = await call("recall", "'query':'beacon'")
        #expect(cut.utf8.count <= 3_000 && cut.hasSuffix("(cut; call get)"))
        #expect(!cut.contains("\n12345678") && !cut.contains("\u{202e}"))
        #expect(await call("get", "'id':'\(id)'").utf8.count > 12_000)
    }

    @Test func `bad arguments and policies stop a write, and the answer says so`() async {
        for json in ["'text':'x','ttl_secs':9", "'content':'x'", "'text':' '", "'text':'x','namespace':'a b'"] {
            #expect(await call("remember", json).hasPrefix("failed"), "\(json)")
        }
        await node.grant("web", "write:web")
        let policy = "{'namespace':'web','governance':{'write':'approve'}}"
        await node.expect(201, "POST namespaces", policy, by: "root")
        #expect(await call("remember", "'text':'lantern'", by: "web").hasPrefix("Not done yet"))
        expectSame(await call("recall", "'query':'lantern'"), Self.nothing)
    }

    @Test func `an edited text is shown without its derived title, but with a title that was chosen`() async {
        for old in ["We deploy on Tuesdays", "We deploy on Tuesdays", "Tuesdays\\nat noon", "Tuesdays (2)"] {
            let id = await remember(old)
            await node.expect(200, "PUT memories/\(id)", "{'content':'We deploy on Fridays'}", by: "root")
        }
        let id = Self.id(in: await call("correct", "'id':'\(await remember("Mondays"))','text':'Sundays'"))
        await node.expect(200, "PUT memories/\(id)", "{'content':'We deploy on Fridays'}", by: "root")
        expectSame(await texts("list"), Array(repeating: "We deploy on Fridays", count: 5))
        await node.expect(200, "PUT memories/\(id)", "{'title':'Deploy day'}", by: "root")
        expectSame(await texts("list").first, "Deploy day: We deploy on Fridays")
    }
}
