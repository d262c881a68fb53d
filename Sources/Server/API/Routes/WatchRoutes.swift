import APICodec
import HTTPServer
import JSON
import Operations

/// The route that streams changes as server-sent events.
enum WatchRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/watch", .read, watch, optionHeaders: .ignored, id: "watch", tag: .watch,
            summary: "Follow the changes after a position; 410 if they cannot be served", query: Shapes.query,
            headers: ["Last-Event-ID?": .text.described("A position. It takes precedence over `after`.")],
            responses: [200: Shapes.events, 410: ["error": .text]], responseType: "text/event-stream")
    ]

    private static func watch(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        // A browser reconnects with its original URL, so the header has the later position.
        let positions = [call.request.headers["last-event-id"], try call.query.text("after")]
        let pattern = try call.query.text("namespace").flatMap { $0.isEmpty ? nil : $0 }
        let after = positions.compactMap { $0 }.first { !$0.isEmpty }
        let isStopping: @Sendable () -> Bool = { [client = call.request.client] in client?.isEnding == true }
        // `EventSource` dispatches only events with a data field, but programs that read the lines themselves parse
        // every such field as JSON.
        let progressData = call.request.headers["accept"]?.contains("text/event-stream") == true ? "data:\n" : ""
        let event: Watch.Encoder = { position, change in
            guard let change else { return Array("event: progress\nid: \(position)\n\(progressData)\n".utf8) }
            return Array("id: \(position)\ndata: ".utf8) + document(change).encoded() + [0x0a, 0x0a]
        }
        if call.operations.fleetView.isInFleet {
            let watch = try await FleetWatch(call.operations, pattern, after: after, call.caller)
            return await stream(startingWith: event(watch.start, nil)) { body in
                while !Task.isCancelled { try await body.write(watch.next(isStopping: isStopping, encode: event)) }
            }
        }
        let opened = try await call.operations.watch(pattern, after: after, call.caller)
        return stream(startingWith: event(opened.position.description, nil)) { body in
            var watch = opened
            while !Task.isCancelled { try await body.write(watch.next(isStopping: isStopping, encode: event)) }
        }
    }

    /// Returns a stream that begins with a position, and ends with an event for the error that `send` throws.
    private static func stream(
        startingWith first: [UInt8], _ send: @escaping @Sendable (BodyWriter) async throws -> Void
    ) -> APIResponse {
        var response = APIResponse.eventStream(startingWith: first)
        response.stream = { body in
            do { try await send(body) } catch let error as OperationError {
                let failure = APIResponse(error)
                let data = try JSONValue.parse(failure.body).adding("status", .count(failure.status))
                try await body.write(Array("event: error\nretry: 1000\ndata: \(data.text)\n\n".utf8))
            }
        }
        return response
    }

    private static func document(_ change: Change) -> JSONValue {
        var object = JSONObject()
        object["agent_id"] = .nullable(change.agentID)
        object["at"] = .string(Timestamp.text(nanoseconds: change.atNanoseconds))
        object["id"] = .string(change.id)
        object["kind"] = .string(change.kind.name)
        object["namespace"] = .nullable(change.namespace)
        object["title"] = .nullable(change.title)
        object["version"] = .number(change.version)
        object["previous_namespace"] = change.previousNamespace.map(JSONValue.string)
        if [.linked, .unlinked, .invalidated].contains(change.kind) {
            object["relation"] = .nullable(change.detail)
            object["target_id"] = .nullable(change.other)
        }
        if change.kind == .decided { object["decision"] = .nullable(change.detail) }
        if let record = change.record {
            object["space"] = .strings(record.space.labels)
            object["key"] = .nullable(record.key)
            object["version"] = .integer(record.version)
        }
        return .object(object)
    }
}

private enum Shapes {
    static let query: Shape = [
        "namespace?": .text.described("`team`, `team/**` for its subtree, or `**`, the default."),
        "after?": .text.described("An event's id, or the `X-Mneme-Position` of a read. The default is now."),
    ]

    static let events = Shape.text.described(
        """
        Server-sent events. Each change has its position as `id`, and as `data` a JSON object with `kind`, `id`, \
        `namespace`, `title`, `agent_id`, `version` and `at`, and for a record `space` and `key`. An event named \
        `progress` has a position, and empty data if the request accepts `text/event-stream`. \
        An event named `error` ends the stream.
        """)
}
