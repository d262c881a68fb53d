import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that move subtrees between the shards of a fleet.
enum MoveRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/fleet/v1/moves", .admin, begin, optionHeaders: .idempotency, id: "beginMove", tag: .moves,
            summary: "Begin to move a subtree to a shard, or estimate that move",
            body: [
                "pattern": .text.described("Such as `org/eu/**`."), "buckets?": .text.described("Such as `0-127`."),
                "to": .text, "dry_run?": .flag,
            ], responses: [200: Shapes.unchanged, 202: Shapes.move]),
        Route(
            "GET", "/fleet/v1/moves/{number}", .admin, show, id: "getMove", tag: .moves,
            summary: "Read the state of a move", responses: [200: Shapes.move]),
        Route(
            "DELETE", "/fleet/v1/moves/{number}", .admin, abort, id: "abortMove", tag: .moves,
            summary: "Abort a move; 409 once it has handed the subtree over", responses: [200: Shapes.move]),
        Route(
            "PUT", "/fleet/v1/hold", .admin, hold, id: "holdMoves", tag: .moves,
            summary: "Keep moves from beginning for a time, as a backup does",
            body: ["ttl_seconds": .count.range(1...FleetCoordinator.holdSecondsMax), "name?": .text],
            responses: [200: ["name": .text, "expires_at": .text, "running_move": .count.orNull]]),
        Route(
            "DELETE", "/fleet/v1/hold", .admin, release, id: "releaseHold", tag: .moves, summary: "End a hold on moves",
            query: ["name?": .text], responses: [200: ["released": .flag]]),
    ]
    private static let defaultHold = "default"

    private static func begin(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let request = try MoveRequest(
            pattern: fields.requiredText("pattern"), buckets: fields.optionalText("buckets"),
            to: fields.requiredText("to"))
        let subtree = try request.subtree()
        if try fields.optionalBool("dry_run") == true {
            let (source, survey) = try await call.coordinator.surveyMove(request, call.caller)
            var object = names(subtree, from: source, to: request.target)
            object["dry_run"] = true
            object["memories"] = .count(survey.memories)
            object["records"] = .count(survey.records)
            object["items"] = .count(survey.items)
            object["estimated_pause_ms"] = .count(survey.pauseMilliseconds)
            object["problems"] = .strings(survey.problems)
            object["warnings"] = .strings(survey.warnings)
            return APIResponse(200, .object(object))
        }
        if let move = try await call.coordinator.beginMove(request, call.caller) {
            return APIResponse(202, .object(document(move)))
        }
        var object = names(subtree, from: request.target, to: request.target)
        object["number"] = JSONValue.null
        object["state"] = "done"
        object["problems"] = .array([])
        object["warnings"] = .array([])
        return APIResponse(200, .object(object))
    }

    private static func show(_ call: RouteCall) async throws -> APIResponse {
        let report = try await call.coordinator.move(number(call), call.caller)
        var object = document(report.move)
        if let phase = report.phase { object["phase"] = .string("\(phase)") }
        if let items = report.copiedItems { object["copied_items"] = .number(items) }
        return APIResponse(200, .object(object))
    }

    private static func abort(_ call: RouteCall) async throws -> APIResponse {
        APIResponse(200, .object(document(try await call.coordinator.abortMove(number(call), call.caller))))
    }

    private static func hold(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        guard let seconds = try fields.optionalUnsigned("ttl_seconds") else { throw fields.missing("ttl_seconds") }
        let name = try fields.optionalText("name") ?? defaultHold
        let (until, running) = try await call.coordinator.holdMoves(named: name, seconds: seconds, call.caller)
        return APIResponse(
            200,
            [
                "expires_at": .string(Timestamp.text(nanoseconds: until)), "name": .string(name),
                "running_move": running.map { .number($0) } ?? .null,
            ])
    }

    private static func release(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let name = try call.query.text("name") ?? defaultHold
        return APIResponse(200, ["released": .bool(try await call.coordinator.releaseHold(named: name, call.caller))])
    }

    private static func number(_ call: RouteCall) throws -> UInt64 {
        _ = try call.strictFields()
        guard let number = UInt64(call.parameter) else {
            throw APIFailure.badRequest("a move is named by its number, such as /fleet/v1/moves/3")
        }
        return number
    }

    private static func names(_ subtree: Subtree, from source: String, to target: String) -> JSONObject {
        JSONObject([
            ("pattern", .string(subtree.prefix + "/**")),
            ("buckets", .nullable(subtree.buckets.map { "\($0.lowerBound)-\($0.upperBound)" })),
            ("from", .string(source)), ("to", .string(target)),
        ])
    }

    private static func document(_ move: Move) -> JSONObject {
        var object = names(move.plan.subtree, from: move.plan.source, to: move.plan.target)
        object["number"] = .number(move.plan.number)
        object["state"] = .string("\(move.state)")
        object["phase"] = .nullable(move.state == .running ? "starting" : nil)
        object["copied_items"] = JSONValue.null
        object["problems"] = .strings(move.problems)
        object["warnings"] = .strings(move.warnings)
        object["started_at"] = .string(Timestamp.text(nanoseconds: move.startedNanoseconds))
        object["ended_at"] = .nullable(move.endedNanoseconds.map { Timestamp.text(nanoseconds: $0) })
        return object
    }
}

private enum Shapes {
    static let subtree = Shape.object([
        "pattern": .text, "buckets": .text.orNull, "from": .text, "to": .text,
        "problems": .texts.described("Why the move was aborted, or would be."), "warnings": .texts,
    ])

    static let move = subtree.adding([
        "number": .count, "state": .text.described("`running`, `done` or `aborted`."),
        "phase": .text.orNull.described("While it runs: `starting`, `copying`, `frozen`, `released` or `aborted`."),
        "copied_items": .count.orNull, "started_at": .text, "ended_at": .text.orNull,
    ]).named("Move")

    static let unchanged = subtree.adding([
        "dry_run?": .flag, "memories?": .count, "records?": .count, "items?": .count, "estimated_pause_ms?": .count,
        "number?": .count.orNull, "state?": .text.described("`done` if the shard owned the subtree already."),
    ])
}
