import Client
import JSON

/// Reads of the memories that never change, whose answers must be the same before, during and after a move.
extension FleetWorkload {
    enum View: CaseIterable { case list, search, counts, byID, narrowList, narrowByID }

    static func look(_ view: View, _ worker: inout Worker) async {
        let kept = worker.bed.recorded("kept")
        guard let narrow = IssuedKey(worker.bed.recorded("narrow").first) else { return }
        let isGranted = { (memory: JSONValue) in memory["namespace"]?.stringValue?.hasPrefix(narrowSubtree) == true }
        let get = { (target: String) in ClientRequest(method: "GET", target: target) }
        let path = { (memory: JSONValue) in "\(memories)/\(memory["id"]?.stringValue ?? "")" }
        let (list, limit) = ("\(memories)?tags=kept&limit=100", MnemeDatabase.requestTimeout)
        switch view {
        case .list, .search:
            let request = get(view == .list ? list : "/api/v1/search?q=lantern&limit=100")
            await worker.expect(200, "each once", request, finding: titles(kept), within: limit, summarize: titlesFound)
        case .counts:
            let expected = JSONValue.array(keptNamespaces.map { _ in .integer(Int64(keptPerNamespace)) })
            await worker.expect(200, "each once", get("/api/v1/namespaces"), finding: expected, within: limit) { body in
                let found = counts(body)
                return .array(keptNamespaces.map { .integer(Int64(found[$0] ?? 0)) })
            }
        case .byID:
            let memory = worker.rng.pick(kept)
            await worker.expect(200, "found by id", get(path(memory)), finding: memory["title"] ?? .null, within: limit)
            {
                $0["memory"]?["title"]
            }
        case .narrowList:
            await worker.expect(
                200, "hidden", narrow.request("GET", list), finding: titles(kept.filter(isGranted)), within: limit,
                summarize: titlesFound)
        case .narrowByID:
            let memory = worker.rng.pick(kept.filter { !isGranted($0) })
            await worker.expect(404, "hidden", narrow.request("GET", path(memory)), within: limit)
        }
    }

    /// Adds up the memories of each namespace in a response of `/api/v1/namespaces`.
    static func counts(_ body: JSONValue) -> [String: Int] {
        let rows = body["namespaces"]?.arrayValue ?? []
        return Dictionary(
            rows.map { ($0["namespace"]?.stringValue ?? "", $0["count"]?.integerValue ?? 0) }, uniquingKeysWith: +)
    }

    private static func titles(_ memories: [JSONValue]) -> JSONValue {
        .array(memories.compactMap { $0["title"]?.stringValue }.sorted().map(JSONValue.string))
    }

    private static func titlesFound(_ body: JSONValue) -> JSONValue? {
        titles((body["memories"] ?? body["results"])?.arrayValue ?? [])
    }
}
