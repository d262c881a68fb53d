import Client
import JSON

/// Links and unlinks the memories of `MemoryWorkload`, some of which are being deleted.
enum LinkChanges {
    private static let relations: [JSONValue] = ["related_to", "derived_from", "contradicts"]

    /// Reads a recent or new link, makes or removes it accordingly, and reads it again.
    static func step(_ worker: inout Worker) async {
        let recent = worker.rng.chance(2, of: 5) ? nil : worker.bed.recent("links", among: 6, &worker.rng)
        guard let pair = recent ?? newPair(&worker), let link = pair["link"] else { return }
        let exists = await read(pair, at: "source_id", &worker)?.contains(link) ?? worker.rng.chance(1, of: 2)
        let request = ClientRequest.with(exists ? "DELETE" : "POST", "/api/v1/links", link)
        await worker.change(exists ? "unlink" : "link", key: pair["name"]?.stringValue, link, request) {
            $0["deleted"].map { ["deleted": $0] } ?? .null
        }
        await read(pair, at: "target_id", &worker)
    }

    static func finish(_ worker: inout Worker) async {
        for pair in worker.bed.recorded("links") { await read(pair, at: "source_id", &worker) }
    }

    /// Returns the links in a response, in the form that `LinkChecker` compares.
    static func shown(in response: JSONValue) -> JSONValue? {
        let fields = ["source_id", "target_id", "relation"]
        return response["links"]?.arrayValue.map { links in
            .array(links.map { link in .object(JSONObject(fields.map { ($0, link[$0] ?? .null) })) })
        }
    }

    private static func newPair(_ worker: inout Worker) -> JSONValue? {
        let bed = worker.bed
        guard let source = bed.recent("memories", among: MemoryWorkload.activeCount, &worker.rng),
            let target = bed.recent("memories", among: MemoryWorkload.activeCount, &worker.rng), source != target
        else { return nil }
        let link: JSONValue = [
            "source_id": source["id"] ?? .null, "target_id": target["id"] ?? .null,
            "relation": worker.rng.pick(relations),
        ]
        let name = [source, target].compactMap { $0["name"]?.stringValue }.joined(separator: " to ")
        let pair: JSONValue = ["link": link, "name": .string(name)]
        bed.record("links", pair)
        return pair
    }

    /// Reads all links of one end of the pair.
    @discardableResult
    private static func read(_ pair: JSONValue, at end: String, _ worker: inout Worker) async -> [JSONValue]? {
        let id = pair["link"]?[end] ?? .null
        let target = "/api/v1/links/\(id.stringValue ?? "")"
        return await worker.read("get-links", key: pair["name"]?.stringValue, id, target) { shown(in: $0) ?? $0 }?
            .arrayValue
    }
}
