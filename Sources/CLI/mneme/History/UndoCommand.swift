import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix

/// `mneme undo`: shows the node's plan for undoing an agent's changes, and executes it with conditional writes.
struct UndoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "undo", abstract: "Take back an agent's changes since a given time.",
        discussion: """
            mneme undo --agent ai:planner --since 2h
            mneme undo --agent ai:planner --since "2026-01-05 14:00" --yes

            Shows the plan first. Memories that the agent created are deleted, and those that it changed or removed \
            get their earlier state back. Memories that others have changed since are skipped.
            """)

    @Option(help: "The agent, as 'mneme audit' or 'mneme history' shows it.")
    var agent: String
    @Option(help: "A time or date, or how long ago, such as 30m or 2h.", transform: LocalTime.beginOrAgo)
    var since: String
    @Option(name: .shortAndLong, help: "Only changes in this namespace and below it.")
    var namespace: String?
    @Flag(name: .shortAndLong, help: "Execute the plan without asking.")
    var yes = false
    @Flag(help: "Only show the plan.")
    var dryRun = false
    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?
    @OptionGroup var client: ClientArguments

    func run() async throws {
        let cluster = try await client.memoryClient(agentID: try CallerIdentity.agentID(flag: agentId))
        var steps = Array(try await cluster.onEachShard(within: namespace, plan).joined())
        let count = steps.count { $0["action"] != "skip" }
        if !client.json { await show(steps, count: count, cluster) }
        let executes = count > 0 && !dryRun && (yes || confirms(count))
        if executes { await execute(&steps, cluster) }
        let results = Dictionary(grouping: steps) { $0["result"]?.stringValue ?? "skipped" }.mapValues(\.count)
        if client.json {
            let document: JSONValue = ["executed": .bool(executes), "steps": .array(steps)]
            print(document.text)
        } else if executes {
            print(results.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }.joined(separator: ", "))
        }
        if count > 0, !executes, !dryRun { throw ToolError("nothing was changed; to execute the plan, add --yes") }
        if results["failed"] != nil { throw ExitCode(ExitStatus.failure) }
    }

    /// Fetches all steps. Deletions come first, because they may free a title that a revert needs.
    private func plan(_ cluster: MemoryClient) async throws -> [JSONValue] {
        var steps: [JSONValue] = []
        var after: String?
        repeat {
            var query = QueryString()
            for (name, value) in [("agent_id", agent), ("since", since), ("namespace", namespace), ("after", after)] {
                query.add(name, value)
            }
            let page = try await cluster.document("GET", "/api/v2/undo" + query.text)
            let skipped = page["skipped_changes"]?.arrayValue ?? []
            steps += skipped.map {
                $0.adding("action", "skip").adding(
                    "reason", .string("a change of kind '\($0.cell("kind"))' is not undone"))
            }
            if let count = page["other_changes"]?.integerValue, count > skipped.count {
                Console.error(
                    "note: \(count) changes to links, aliases, standards, approvals or the archive are not undone")
            }
            if let time = page["complete_since"]?.stringValue {
                Console.error("note: changes before \(time) may no longer be kept, and are then not in the plan")
            }
            steps += page["steps"]?.arrayValue ?? []
            after = page["next"]?.stringValue
        } while after != nil
        return ["delete", "revert", "skip"].flatMap { action in steps.filter { $0["action"]?.stringValue == action } }
    }

    private func show(_ steps: [JSONValue], count: Int, _ cluster: MemoryClient) async {
        var table = TextTable(["ACTION", "ID", "NAMESPACE", "TITLE", "DETAIL"].map { ($0, .left) })
        for step in steps {
            let detail =
                step["reason"]?.stringValue ?? step["version"].map { "to version \($0.text)" } ?? "the agent created it"
            let notes = [detail, step["needs_approval"] == true ? "needs approval" : nil, step["warning"]?.stringValue]
            let title = await cluster.shownTitle(of: step.cell("id"), stored: step["title"]?.stringValue)
            table.add(
                [
                    step.cell("action"), MemoryText.shortID(step.cell("id")), step.cell("namespace"),
                    title ?? step.cell("title"),
                ]
                    + [notes.compactMap(\.self).joined(separator: "; ")])
        }
        if !steps.isEmpty { print(block: table.text) }
        if count == 0 { print("nothing to undo for \(agent) since \(since)") }
    }

    private func confirms(_ count: Int) -> Bool {
        guard SystemText.isTerminal(0), !client.json else { return false }
        Console.write("Undo the changes of \(count) memories? [y/N] ")
        return ["y", "yes"].contains(readLine()?.lowercased())
    }

    /// Executes the steps. A step on a later page of the plan may free a title, so those that met a conflict are repeated
    /// for as long as others succeed.
    private func execute(_ steps: inout [JSONValue], _ cluster: MemoryClient) async {
        let planned = steps
        var open = steps.indices.filter { steps[$0]["action"] != "skip" }
        var earlierCount = Int.max
        while open.count < earlierCount {
            earlierCount = open.count
            var conflicts: [Int] = []
            for position in open {
                do throws(ClientError) {
                    let (isQueued, warning) = try await execute(planned[position], cluster)
                    steps[position] = planned[position].adding("result", isQueued ? "queued for approval" : "undone")
                        .adding("warning", warning.map(JSONValue.string))
                    if let warning { Console.error("warning: \(planned[position].cell("id")): \(warning)") }
                } catch {
                    steps[position] = planned[position].adding("result", "failed").adding("reason", .string("\(error)"))
                    if case .refused(_, 409, _) = error { conflicts.append(position) }
                }
            }
            open = conflicts
        }
        for step in steps where step["result"] == "failed" {
            Console.error("not undone: \(step.cell("id")): \(step.cell("reason"))")
        }
    }

    /// Executes one step, unless its memory has changed since the plan was made.
    /// - Returns: whether the write waits for approval, and the node's warning.
    private func execute(_ step: JSONValue, _ cluster: MemoryClient) async throws(ClientError) -> (Bool, String?) {
        let id = step.cell("id")
        let current = step["current_version"]?.integerValue ?? 0
        let asOwner = step["as_owner"] == true
        if let version = step["version"]?.integerValue {
            let result = try await cluster.revert(id: id, to: version, expectedVersion: current, isAlone: true)
            if case .queued = result { return (true, result.warning) }
            return (false, result.warning)
        }
        let (result, warning) = try await cluster.delete(id: id, expectedVersion: current, asOwner: asOwner)
        if case .queued = result { return (true, warning) }
        return (false, warning)
    }
}
