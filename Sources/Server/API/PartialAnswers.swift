// The option `partial` of a read in a fleet, and the member `missing_shards` of its answer.

import APICodec
import HTTPServer
import JSON
import Operations

extension RouteCall {
    private static let partialField = "partial"

    /// Whether a field of the query is the option, and the request is a read.
    func isPartialOption(_ key: String) -> Bool {
        key == Self.partialField
            && (request.method == "GET" || ["/api/v2/read", "/api/v2/spaces"].contains(request.path))
    }

    /// A `hint` about the shards that the answer lacks, for clients that do not know `missing_shards`.
    var missingShardsHint: String? {
        guard let names = caller.routing.missingShards?.names, !names.isEmpty else { return nil }
        return "memories may be missing, because these shards did not answer: \(names.joined(separator: ", "))"
    }

    /// Reads the option from the query, or from the body of a route of v0.6.3, whose fields are in either.
    private func partialOption() throws(APIFailure) -> Bool? {
        if let value = try query.bool(Self.partialField) { return value }
        guard request.path.hasPrefix("/api/v1/"), request.body.contains(#""partial""#.utf8) else { return nil }
        return try body().optionalBool(Self.partialField)
    }

    /// Calls the handler of a read, and adds `missing_shards` to its answer if that lacks any.
    func reportingMissingShards(_ handler: Route.Handler) async throws -> APIResponse {
        var caller = caller
        caller.allowMissingShards(partial: try partialOption())
        var response = try await handler(made(by: caller))
        guard let missing = caller.routing.missingShards?.names, !missing.isEmpty else { return response }
        // A gathered answer is an object with at least one member. It is not parsed, because a record's value must keep
        // its bytes.
        let member = Array(#""missing_shards":\#(JSONValue.strings(missing).text),"#.utf8)
        guard response.body.first == UInt8(ascii: "{") else {
            throw APIFailure.error(503, "these shards did not answer: \(missing.joined(separator: ", "))")
        }
        response.body.insert(contentsOf: member, at: 1)
        // A watch from the position of a partial answer would lack the other shards too.
        response.headers["x-mneme-position"] = nil
        return response
    }
}
