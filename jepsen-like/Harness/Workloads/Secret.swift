import Client
import Foundation
import JSON

/// A memory of the `erasure` workload, alone with one other in its namespace. Its title and its two texts each contain
/// a random word, which marks every copy of them.
struct Secret {
    let namespace: String
    private let id: String
    private let markers: [String]
    /// A position of the change stream from before the memory was stored.
    private let position: String
    private var erasure: Int?

    var target: String { "/api/v1/memories/\(id)" }

    /// A write whose stored outcome contains the memory. The request has no marker, because each retry enters the log.
    private var keyedWrite: ClientRequest {
        var request = ClientRequest.with("PUT", target, ["priority": 7])
        request.idempotencyKey = namespace
        return request
    }

    /// Stores and updates a new secret.
    /// - Returns: Nil unless both were acknowledged. They are not retried, because a delayed attempt would bring the
    ///   text back into the log after its erasure.
    static func store(_ worker: inout Worker) async -> Secret? {
        // Random consonants are neither compressed in the log nor stemmed in the text index.
        let letters = Array("bcdfghjkmpqtvwxz")
        let words = (0..<3).map { _ in String((0..<16).map { _ in worker.rng.pick(letters) }) }
        let namespace = "vault-\(worker.bed.uniqueNumber())"
        let position = worker.bed.recorded("position").last?.stringValue ?? ""
        func send(_ function: String, _ request: ClientRequest) async -> String? {
            let result = await worker.perform(function, key: namespace, summarize: { $0["id"] ?? .null }) {
                await MnemeDatabase.send(request, on: $0)
            }
            guard case .ok(let body, _, _) = result else { return nil }
            return body["id"]?.stringValue
        }
        let body: JSONValue = [
            "title": .string("about \(words[0])"), "content": .string("the password is \(words[1])"),
            "namespace": .string(namespace),
        ]
        guard let id = await send("store", .post("/api/v1/memories", body)) else { return nil }
        // The text index omits the letters that a word shares with the one before it.
        let markers = words.map { String($0.suffix(12)) }
        let secret = Secret(namespace: namespace, id: id, markers: markers, position: position)
        let update = ClientRequest.with("PUT", secret.target, ["content": .string("the password is \(words[2])")])
        guard await send("update", update) != nil, await send("update", secret.keyedWrite) != nil else { return nil }
        return secret
    }

    /// - Returns: Whether the erasure was acknowledged.
    mutating func erase(_ worker: inout Worker) async -> Bool {
        let request = ClientRequest.post("/api/v2/memories/\(id)/erase", ["wait_ms": 0])
        let (sender, nodeIndex) = (worker, worker.nextNode())
        let result = await worker.perform("erase", key: namespace, at: nodeIndex, summarize: Self.progress) { _ in
            await sender.sendUntilKnown(request, from: nodeIndex)
        }
        if case .ok(let body, _, _) = result { erasure = body["erasure"]?.integerValue }
        return erasure != nil
    }

    private static func progress(_ body: JSONValue) -> JSONValue {
        ["complete": body["complete"] ?? .null, "waiting_for": body["waiting_for"] ?? .null]
    }

    // MARK: Looking for the text

    /// Tries each way of reading the memory, and records the markers in each response.
    func look(_ worker: inout Worker) async {
        let reads = [
            ("get", target), ("history", "/api/v2/memories/\(id)/history"),
            ("list", "/api/v1/memories?namespace=\(namespace)"),
            ("search", "/api/v1/search?q=password&namespace=\(namespace)"),
        ]
        for (way, request) in reads.map({ ($0, ClientRequest(method: "GET", target: $1)) }) + [("retry", keyedWrite)] {
            await worker.perform("look", key: namespace, .string(way), summarize: markers(in:)) { connection in
                let result = await MnemeDatabase.exchange(request, on: connection)
                guard case .response(let response) = result else { return result.readFailure }
                return response.status >= 500
                    ? MnemeDatabase.unexpected(response) : .ok(.string(response.bodyText), version: nil, index: nil)
            }
        }
        let result = await worker.perform("look", key: namespace, "watch", summarize: markers(in:)) {
            await WatchStream.read(namespace, after: position, from: $0.endpoint, for: .seconds(2)) { events in
                erasure == nil ? !events.isEmpty : events.last?["kind"] == "erased"
            }
        }
        // Later secrets start from here, so that their watches have little to skip.
        guard erasure == nil, case .ok(let body, _, _) = result, let reached = body["position"] else { return }
        worker.bed.record("position", reached)
    }

    private func markers(in response: JSONValue) -> JSONValue {
        let text = response.text
        return .strings(markers.filter { text.contains($0) })
    }

    /// Polls the erasure, and searches the files as soon as it is reported complete.
    func searchFilesWhenComplete(_ worker: inout Worker, giveUp: () -> Bool) async {
        let request = ClientRequest(method: "GET", target: "/api/v2/erasures/\(erasure ?? 0)")
        repeat {
            let result = await worker.perform("progress", key: namespace, summarize: Self.progress) {
                await MnemeDatabase.read(request, on: $0)
            }
            if case .ok(let body, _, _) = result, body["complete"] == true { return await searchFiles(&worker) }
        } while await pause(.milliseconds(100)) && !giveUp()
    }

    /// Records the files that contain a marker, in the data directories of all nodes, running or not.
    func searchFiles(_ worker: inout Worker) async {
        guard let mneme = worker.bed.mneme else { return }
        await worker.perform("scan", key: namespace, named: "files") {
            var found: [JSONValue] = []
            for nodeIndex in mneme.nodes.indices {
                let (member, directory) = (mneme.memberName(of: nodeIndex), mneme.dataDirectory(of: nodeIndex))
                for file in FileManager.default.subpaths(atPath: directory) ?? [] {
                    // A directory has no contents, and neither has a file that the node has just removed.
                    guard let bytes = FileManager.default.contents(atPath: "\(directory)/\(file)"),
                        let marker = markers.first(where: { bytes.contains(text: $0) })
                    else { continue }
                    found.append(["member": .string(member), "file": .string(file), "marker": .string(marker)])
                }
                await Task.yield()
            }
            return .ok(.array(found), version: nil, index: nil)
        }
    }
}

/// The form in which the test bed keeps a secret for the final reads.
extension Secret {
    var json: JSONValue {
        [
            "namespace": .string(namespace), "id": .string(id), "markers": .strings(markers),
            "position": .string(position), "erasure": erasure.map(JSONValue.count) ?? .null,
        ]
    }

    init(_ json: JSONValue) {
        let text = { (name: String) in json[name]?.stringValue ?? "" }
        self.init(
            namespace: text("namespace"), id: text("id"),
            markers: json["markers"]?.arrayValue?.compactMap(\.stringValue) ?? [], position: text("position"),
            erasure: json["erasure"]?.integerValue)
    }
}

extension Data {
    /// Uses `memchr`, which is much faster than `range(of:)` on log segments that consist mostly of zeros.
    fileprivate func contains(text: String) -> Bool {
        let wanted = Array(text.utf8)
        return withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            guard var next = bytes.baseAddress, bytes.count >= wanted.count else { return false }
            let end = next + (bytes.count - wanted.count + 1)
            while let found = memchr(next, Int32(wanted[0]), end - next) {
                if memcmp(found, wanted, wanted.count) == 0 { return true }
                next = UnsafeRawPointer(found) + 1
            }
            return false
        }
    }
}
