import APICodec
import HTTPServer
import Operations

/// The route on which the shards of a fleet call each other. It is not part of the public API.
enum ShardCallRoute {
    /// A call runs with the permissions of the client that caused it, so only its operation checks them.
    static let route = Route(
        "POST", ShardCalls.pathPrefix + "{name}", .open, answer, id: "callShard", tag: .cluster,
        summary: "Answer a call from another shard", body: .anyObject, responses: [200: .anything]
    ).acceptingLargeBodies()

    private static func answer(_ call: RouteCall) async throws -> APIResponse {
        guard !call.request.bodyExceedsLimit else { throw APIFailure.bodyTooLarge(bytesMax: call.request.bodyBytesMax) }
        let name = call.parameter
        let body = call.request.body
        let answer: @Sendable () async throws -> [UInt8] = {
            try await call.operations.answer(call: name, body: body, as: call.caller)
        }
        // Decoding a large call would block the other connections of the event loop.
        guard body.count > 64 << 10 else { return .json(200, try await answer()) }
        return .json(200, try await withTaskExecutorPreference(globalConcurrentExecutor, operation: answer))
    }
}

extension ShardEnvelope {
    /// The answer to a request for another fleet or shard, or with a wrong proof. It does not tell which.
    static var wrongNode: APIResponse {
        let text = "this node is not part of the fleet or the shard that the request was meant for"
        var response = APIFailure.error(ShardResponse.misdirected, text).response
        response.add(ShardResponse.wrongNodeHeader, "1")
        return response
    }
}

extension FleetView {
    /// Returns the verified envelope of a request from another shard. It needs only the request's head.
    func envelope(of request: APIRequest) -> ShardEnvelope? {
        request.headers[ShardEnvelope.header].flatMap {
            envelope(
                $0, proof: request.headers[ShardEnvelope.proofHeader], method: request.method, target: request.target)
        }
    }
}
