import ArgumentParser
import Client
import ClusterTools
import JSON

/// `mneme audit`: who did what, when, from where and at which index.
struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Show who changed what, newest first.",
        discussion: "mneme audit --agent ai:planner --namespace ops --since 2026-01-05")

    @Option(help: "Only this agent.")
    var agent: String?
    @Option(help: "Only the key with this id, or none, shared or peer.")
    var key: String?
    @Option(help: "Only the memory, pending action, key or signer with this whole id.")
    var id: String?
    @Option(name: .shortAndLong, help: "Only this namespace and those below it.")
    var namespace: String?
    @Option(help: "At or after this time or day.", transform: LocalTime.begin)
    var since: String?
    @Option(help: "At or before this time, or by the end of this day.", transform: LocalTime.end)
    var until: String?
    @Option(help: "Go on where an earlier answer ended.")
    var before: String?
    @Option(help: "1 to 1000.")
    var limit = 100
    @OptionGroup var client: ClientArguments

    func run() async throws {
        var query = QueryString()
        let filters: KeyValuePairs<String, String?> = [
            "agent_id": agent, "key": key, "id": id, "namespace": namespace, "since": since, "until": until,
            "before": before,
        ]
        for (name, value) in filters { query.add(name, value) }
        query.add("limit", limit)
        let page = try await client.memoryClient().document("GET", "/api/v2/audit" + query.text)
        if client.json { return print(page.text) }
        let columns = ["index", "at", "agent_id", "key", "address", "kind", "detail", "id", "other"]
        var table = TextTable(columns.map { ($0.uppercased(), .left) })
        for change in page["changes"]?.arrayValue ?? [] { table.add(columns.map(change.cell)) }
        print(block: table.text)
        if let next = page["next"]?.stringValue {
            Console.error("there is more: --before \(next)")
        } else if let index = page["forgotten_through_index"]?.integerValue, index > 0 {
            Console.error("changes up to index \(index) are no longer kept")
        }
    }
}
