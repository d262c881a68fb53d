import JSON

/// Control routes for tests and the harness to drive a node in another process. They are not part of v0.6.3.
///
/// The routes are under `/_test` and only expose functions of `LegacyNode`.
extension LegacyNode {
    func test(_ name: String, _ request: PeerRequest) async throws(Refusal) -> PeerReply {
        switch (request.method, name) {
        case ("POST", "fault"):
            inject(try request.decoded(PeerFault.read))
            return .json(200, ["ok": true])
        case ("POST", "clock"):
            let seconds = try request.decoded { (body) throws(ShapeError) in
                try Fields(body, at: "").required("offset_secs", Read.number)
            }
            setClockOffset(.seconds(seconds))
            return .json(200, ["now": .string(now)])
        case ("POST", "peers"):
            let urls = try request.decoded { (body) throws(ShapeError) in
                try Fields(body, at: "").required("urls", Read.strings)
            }
            do throws(LegacyNodeError) { try setPeers(urls) } catch { throw .error(400, "\(error)") }
            return .json(200, ["ok": true])
        case ("POST", "catch-up"):
            await catchUp()
            return .json(200, ["ok": true])
        case ("GET", "state"): return .json(200, stateJSON)
        case ("GET", "received"):
            let calls = received.map { call -> JSONValue in
                [
                    "method": .string(call.method), "target": .string(call.target), "body": call.json,
                    "headers": .array(call.headers.map { [.string($0.name), .string($0.value)] }),
                ]
            }
            return .json(200, ["received": .array(calls)])
        default: return LegacyNode.unknownRoute(request)
        }
    }

    /// All rows in their wire format.
    private var stateJSON: JSONValue {
        [
            "memories": .array(memories.map(\.json)), "archive": .array(archive.map(\.json)),
            "links": .array(links.map(\.json)), "pendings": .array(pendings.map(\.json)),
            "standards": .array(standards.map(\.json)), "now": .string(now),
        ]
    }
}
