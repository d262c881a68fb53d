import JSON

/// Every route and tool that reads, taken from the store's own OpenAPI document and tool lists.
struct ReadTable {
    struct Entry {
        var name: String
        var parameters: [String]
        var required: [String]
        var request: (JSONObject) -> Request
    }

    private(set) var entries: [Entry] = []

    init(_ connection: Connection) async throws {
        let source = "/api/v2/openapi.json"
        let document = try await connection.require(Request("openapi", "GET", source))
        // Another entry would change the sequences of the seeds that tests name. The first four return no text of
        // the store, and the last is the export of version 1 through a narrower reader.
        let omitted = [source, "/api/v2/erasable", "/api/v2/erased", "/api/v2/export/similar", "/api/v2/export"]
        for path in document["paths"]?.objectValue?.members ?? [] where !omitted.contains(path.key) {
            for route in path.value.objectValue?.members ?? []
            where route.key == "get" || route.value["x-mneme-roles"] == ["read"] {
                add(route.key.uppercased(), path.key, route.value, in: document)
            }
        }
        for profile in ["all", "agent"] {
            let tools = try await connection.require(Request("tools", rpc: "tools/list", [:], profile: profile))
            for tool in tools.list("tools") where tool["annotations"]?["readOnlyHint"] == true {
                let name = tool.string("name")
                add("tool \(name)", schema: tool["inputSchema"]) { Request("tool \(name)", tool: name, .object($0)) }
            }
        }
        add("resources", schema: nil) { _ in Request("resources", rpc: "resources/list", [:]) }
        add("resource", schema: ["properties": ["uri": [:]], "required": ["uri"]]) {
            Request("resource", rpc: "resources/read", .object($0))
        }
    }

    private mutating func add(_ method: String, _ path: String, _ route: JSONValue, in document: JSONValue) {
        func resolved(_ value: JSONValue) -> JSONValue? {
            guard let reference = value["$ref"]?.stringValue else { return value }
            return reference.split(separator: "/").dropFirst().reduce(Optional(document)) { $0?[String($1)] }
        }
        let name = route.string("operationId")
        let inURL = route.list("parameters").compactMap(resolved).filter { $0["in"] != "header" }
        let schema = route["requestBody"]?["content"]?["application/json"]?["schema"].flatMap(resolved)
        add(name, schema: schema, inURL: inURL) { arguments in
            var (target, query, body) = (path, [String](), arguments)
            for parameter in inURL {
                let key = parameter.string("name")
                guard let value = body[key] else { continue }
                body[key] = nil
                let text = (value.stringValue ?? value.text).replacing("/", with: "%2F")
                if parameter["in"] == "path" {
                    target.replace("{\(key)}", with: text)
                } else {
                    query.append("\(key)=\(text)")
                }
            }
            return Request(name, method, target + "?" + query.joined(separator: "&"), schema.map { _ in .object(body) })
        }
    }

    private mutating func add(
        _ name: String, schema: JSONValue?, inURL: [JSONValue] = [], request: @escaping (JSONObject) -> Request
    ) {
        let fields = schema?["properties"]?.objectValue?.members.map(\.key) ?? []
        let required =
            (schema?.list("required") ?? []) + inURL.filter { $0["required"] == true }.compactMap { $0["name"] }
        entries.append(
            Entry(
                name: name, parameters: fields + inURL.map { $0.string("name") },
                required: required.compactMap(\.stringValue), request: request))
    }
}
