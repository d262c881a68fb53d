// Property 1: no key sees a marker that was never in a namespace that it may read, or changes what it may not write.

import JSON

extension Run {
    func checkKey(of agent: Agent, _ change: Transition, added: [Row]) throws {
        guard agent != .root else { return }
        let role = change.name == "notify" || change.name == "approve" ? "notify" : "write"
        let sources = change.editedLinks.compactMap { change.before.live[$0.source] }
        // An archived memory cannot be restored once another has taken its id.
        let displaced = change.before.archived.filter { row in
            change.before.live[row.id] == nil && change.after.live[row.id] != nil
                && row.namespace == lastLive[row.id]?.namespace
        }
        for row in added + change.before.rows(notIn: change.after) + sources + displaced {
            if agent.may("write", in: row.namespace) || agent.may(role, in: row.namespace) { continue }
            if Exemptions.onlyExtends(row.id, change) { continue }
            throw Violation("1: \(change.name) changes what the key may not write", row.fields.text)
        }
        // Otherwise a key could earn the right to see a text by bringing it into its own namespace.
        for row in added {
            try forbid(row.markers.subtracting(known[agent] ?? []), "1: \(change.name) copies hidden text")
        }
    }

    /// Returns the markers of all versions in namespaces that the agent may not write. An export has no history.
    func earlierTexts(protectedFrom agent: Agent) async throws -> Set<Marker> {
        var found: [JSONValue] = []
        for id in lastLive.keys { found += try await versions(of: id) }
        return Marker.all(
            in: JSONValue.array(found.filter { !agent.may("write", in: $0.string("namespace")) }).encoded())
    }

    /// Records who may see the markers of new rows and requests, and to which memory they belong.
    func trackMarkers(_ change: Transition, added: [Row]) {
        func publish(_ markers: Set<Marker>, of id: String?, to mayRead: (Agent) -> Bool) {
            for agent in Agent.allCases where mayRead(agent) { known[agent, default: []].formUnion(markers) }
            for marker in markers where origins[marker] == nil { origins[marker] = id }
        }
        for row in added { publish(row.markers, of: row.id) { $0.may("read", in: row.namespace) } }
        for request in change.after.requests where !change.before.requests.contains(request) {
            let namespaces = [request["namespace"], request["payload"]?["namespace"]].compactMap { $0?.stringValue }
            let id = request["action_type"] == "store" ? nil : request["memory_id"]?.stringValue
            publish(Marker.all(in: request.encoded()), of: id) { agent in
                namespaces.allSatisfy { agent.may("read", in: $0) }
            }
        }
        for standard in change.after.standards {
            guard let row = change.after.live[standard.string("standard_id")] else { continue }
            publish(row.markers, of: row.id) { Exemptions.inherits($0, standardOf: standard.string("namespace")) }
        }
    }
}
