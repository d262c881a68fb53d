import ArgumentParser
import Client
import ClusterTools
import JSON

/// `mneme subtrees`: manages the rules that hold for whole subtrees, on every shard of a fleet.
struct SubtreesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "subtrees", abstract: "Set the policy and the regions of a subtree.",
        discussion: """
            mneme subtrees set 'org/finance/**' --policy '{"write":"approve","approver":{"agent":"cfo"}}'
            mneme subtrees set 'org/eu/**' --regions eu-west,eu-north

            A subtree's policy holds beside those of its namespaces, and the stricter one wins.
            """, subcommands: [SetRule.self, List.self, Remove.self])

    private static let path = "/api/v2/subtrees"

    struct SetRule: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Change a subtree's rule. What you omit stays.")

        @Argument(help: "'NAME/**' for a namespace and those below it, or '**' for all.")
        var pattern: String
        @Option(help: ArgumentHelp("The policy, as in a namespace's standard; null removes it.", valueName: "json"))
        var policy: String?
        @Option(help: ArgumentHelp("The only regions that may store the subtree; '' allows all.", valueName: "a,b"))
        var regions: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            guard policy != nil || regions != nil else { throw ValidationError("give --policy, --regions or both") }
            var body = JSONObject([("pattern", .string(pattern))])
            do { body["governance"] = try policy.map { try JSONValue.parse($0) } } catch {
                throw ValidationError(#"--policy must be JSON, such as '{"write":"registered"}': \#(error)"#)
            }
            body["regions"] = regions.map { .array($0.commaParts.map(JSONValue.string)) }
            let response = try await client.client().document("PUT", SubtreesCommand.path, body: body)
            SubtreesCommand.report(response, SubtreesCommand.table([response]), client)
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the subtree rules.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.client().document("GET", SubtreesCommand.path)
            SubtreesCommand.report(response, SubtreesCommand.table(response["subtrees"]?.arrayValue ?? []), client)
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Remove a subtree's policy and regions.")

        @Argument(help: "The pattern of the rule.")
        var pattern: String
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let response = try await client.client().document(
                "DELETE", SubtreesCommand.path + "?pattern=" + QueryString.percentEncoded(pattern))
            let result = response["removed"] == true ? "removed the rule for" : "there is no rule for"
            SubtreesCommand.report(response, "\(result) \(response.cell("pattern").escapedLine)", client)
        }
    }

    private static func report(_ response: JSONValue, _ text: String, _ client: ClientArguments) {
        print(block: client.json ? response.text : text)
        response.warnOfPendingShards()
    }

    private static func table(_ rules: [JSONValue]) -> String {
        var table = TextTable(["SUBTREE", "REGIONS", "POLICY"].map { ($0, .left) })
        for rule in rules {
            let regions = rule.texts("regions").joined(separator: ",")
            table.add([
                rule.cell("pattern"), regions.isEmpty ? "any" : regions, rule["governance"]?.objectValue?.text ?? "-",
            ])
        }
        return table.text
    }
}
