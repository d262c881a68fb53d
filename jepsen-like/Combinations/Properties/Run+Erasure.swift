// Property 2: after an erasure, its markers are in no response, file or later backup, except in the derived memories
// that the erasure named. A run erases those too, as an operator would, and then allows no copy at all.

import JSON

extension Run {
    func erase(_ id: String) async throws {
        let request = contents.requests.first { $0.string("id") == id && $0["status"] != "approved" }
        let sentWithRequest = Marker.all(in: request?.encoded() ?? []).filter { origins[$0] == nil }
        // The copy of an expired memory was never live.
        let ids = Set(lastLive.keys).union(transitions.flatMap { $0.after.archived.map(\.id) }).sorted()
        var (waiting, done) = ([id], Set<String>())
        while let next = waiting.popLast() {
            guard done.insert(next).inserted else { continue }
            let reply = try await write(
                Request("erase", "POST", "/api/v2/memories/\(next)/erase", ["wait_ms": 0]), by: .root)
            waiting += ids.filter { reply.text.contains($0) }
        }
        let markers = sentWithRequest.union(origins.filter { done.contains($0.value) }.keys)
        try await requireGone(markers.filter { !Exemptions.isAlsoAnotherText(timesSent: timesSent[$0] ?? 0) })
    }

    func eraseRecords(in namespace: String) async throws {
        let body: JSONValue = ["space": .space(namespace), "wait_ms": 0]
        try await write(Request("eraseRecords", "POST", "/api/v2/erase", body), by: .root)
        try await requireGone(Set(origins.filter { $0.value == namespace }.keys))
    }

    private func requireGone(_ markers: Set<Marker>) async throws {
        guard !markers.isSubset(of: erased) else { return }
        erased.formUnion(markers)
        for row in contents.rows(notIn: Contents()) {
            try forbid(row.markers.intersection(erased), "2: erased text stays in a row that was not named")
        }
        let requested = Marker.all(in: JSONValue.array(contents.requests).encoded())
        try forbid(requested.intersection(erased), "2: erased text stays in an approval request")
        for file in try await connection.store.scrubbedFiles() {
            try forbid(Marker.all(in: file).intersection(erased), "2: erased text stays in a file or backup")
        }
    }
}
