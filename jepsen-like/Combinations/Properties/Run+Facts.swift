// Properties 6 to 9: the model of a fact in memories.md, judged by what the agent tools show.

import JSON

/// What a run knows about the facts in the store.
struct Facts {
    /// The current memory of each live one that agents do not get.
    var replacements: [String: String] = [:]
    /// The namespaces into which callers have put each marker.
    var places: [Marker: Set<String>] = [:]
}

extension Run {
    /// Agents in these projects see all of `Agent.namespaces`.
    private static let projects = ["a/x", "b/y"]

    private func tool(_ name: String, _ arguments: JSONValue) async throws -> [Substring] {
        let reply = try await connection.send(Request("observe", tool: name, arguments), by: .root)
        guard let text = try Answer(reply).document.stringValue else { throw Violation("\(name) fails", reply.text) }
        return text.split(separator: "\n")
    }

    private func list(isStart: Bool) async throws -> [Substring] {
        var lines: [Substring] = []
        for project in Self.projects {
            // A low limit makes the memories of a start compete.
            let arguments: JSONValue = [
                "namespace": .string(project), "limit": isStart ? 4 : 50, "budget_tokens": 20_000,
                "hook": .bool(isStart),
            ]
            lines += try await tool("list", arguments)
        }
        return lines
    }

    func checkFacts(_ change: Transition, sent: JSONValue) async throws {
        try checkOtherUsers(change, sent: sent)
        try checkNamespaces(change, sent: sent)
        let earlier = facts.replacements
        facts.replacements = try await replacements(in: change.after)
        // Property 6: a replaced text stays replaced while its replacement is there.
        for (id, current) in earlier.sorted(by: <) where facts.replacements[id] == nil {
            guard let row = change.after.live[id], change.after.live[current]?.namespace == row.namespace else {
                continue
            }
            if (sent.arrayValue ?? [sent]).contains(where: { $0["content"] == row.fields["content"] }) { continue }
            var chain = Set(earlier.filter { $0.value == current }.keys).union([current])
            chain.formUnion(unlistedCorrections(of: chain, in: change.before))
            if Exemptions.restoresReplacedText(change, chain: chain) { continue }
            throw Violation("6: \(change.name) makes a replaced text current", row.fields.text)
        }
    }

    /// Returns the archived memories and placeholders that supersede one of these. `replacements` passes over them.
    private func unlistedCorrections(of ids: Set<String>, in contents: Contents) -> Set<String> {
        let links = transitions.flatMap(\.after.links).filter { $0.relation == "supersedes" && ids.contains($0.target) }
        let unlisted = contents.archived + contents.memories.filter(\.markers.isEmpty)
        return Set(links.map(\.source)).intersection(unlisted.map(\.id))
    }

    private func replacements(in contents: Contents) async throws -> [String: String] {
        let shown = Set(try await list(isStart: false).map { $0.prefix(8) })
        var found: [String: String] = [:]
        for row in contents.memories
        where Agent.namespaces.contains(row.namespace) && !row.markers.isEmpty && !shown.contains(row.id.prefix(8)) {
            let heading = try await tool("get", ["id": .string(row.id)])[0]
            found[row.id] = contents.live.keys.first { heading.hasSuffix("corrected by " + $0.prefix(8)) } ?? ""
        }
        return found
    }

    /// Property 6: the last acknowledged text is one that an agent gets.
    func checkAcknowledgedText(of request: Request, _ reply: Reply) throws {
        guard ["store", "remember", "correct", "update"].contains(request.name), try Answer(reply).isAccepted,
            let change = transitions.last, change.after.requests == change.before.requests,
            let text = request.arguments["content"] ?? request.arguments["text"]
        else { return }
        let holders = contents.memories.filter { $0.fields["content"] == text }
        // An update can be of an expired memory, which stays expired.
        if holders.isEmpty, request.name == "update" { return }
        guard holders.contains(where: { facts.replacements[$0.id] == nil }) else {
            throw Violation("6: agents do not get the text of \(request.name)", text.text)
        }
    }

    /// Property 7: a repetition or a correction does not change the memory of another user or writer. It may confirm
    /// another writer's, which gives it a new date, a higher priority or a longer life.
    private func checkOtherUsers(_ change: Transition, sent: JSONValue) throws {
        guard ["remember", "correct"].contains(change.name) else { return }
        for id in change.changedIDs {
            guard let old = change.before.live[id], let new = change.after.live[id] else { continue }
            let user = old.fields["metadata"]?["user"]
            if change.name == "remember", user != sent["metadata"]?["user"] {
                throw Violation("7: remember changes another user's memory", new.fields.text)
            }
            guard old.author != change.agent?.rawValue else { continue }
            let isShortened = new.expiry.map { end in old.expiry.map { end < $0 } ?? true } ?? false
            if isShortened || old.markers != new.markers || user != new.fields["metadata"]?["user"] {
                throw Violation("7: \(change.name) changes another writer's memory", new.fields.text)
            }
        }
    }

    /// Property 8: reading does not change the pins and rules with which a conversation starts.
    func requireSameStart(across reads: () async throws -> Void) async throws {
        func start() async throws -> [String] {
            let shown = try await list(isStart: true).map { $0.prefix(8) }
            return contents.memories.filter { shown.contains($0.id.prefix(8)) }
                .filter { $0.fields["priority"] == 10 || $0.fields.string("content").contains("never") }.map(\.id)
        }
        let before = try await start()
        try await reads()
        let after = try await start()
        guard after == before else { throw Violation("8: recalls change the pins and rules", "\(before) to \(after)") }
    }

    /// Property 9: a text is live only where a caller has sent it, or in a namespace that a caller has named for it.
    private func checkNamespaces(_ change: Transition, sent: JSONValue) throws {
        let markers = Marker.all(in: sent.encoded())
        for row in change.after.rows(notIn: change.before) {
            let isNamed = [sent.string("namespace"), sent.string("to_namespace")].contains(row.namespace)
            for marker in isNamed ? row.markers : row.markers.intersection(markers) {
                facts.places[marker, default: []].insert(row.namespace)
            }
            guard change.after.live[row.id] == row else { continue }
            let strays = row.markers.filter { facts.places[$0]?.contains(row.namespace) != true }
            try forbid(strays, "9: \(change.name) puts a text into another namespace")
        }
    }
}
