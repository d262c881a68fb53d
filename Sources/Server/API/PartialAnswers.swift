// Lets any read of a fleet do without the shards that do not answer, if the request says `partial=true`.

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

    /// Reads the option from the query, or from the body of a route of v0.6.3, whose fields are in either.
    fileprivate func acceptsPartial() throws(APIFailure) -> Bool {
        if let value = try query.bool(Self.partialField) { return value }
        guard request.path.hasPrefix("/api/v1/"), request.body.contains(#""partial""#.utf8) else { return false }
        return try body().optionalBool(Self.partialField) ?? false
    }
}

extension Route {
    /// Wraps the handler of a read, and adds `missing_shards` to its answer if that lacks any.
    static func reportingMissingShards(_ handler: @escaping Handler) -> Handler {
        { call in
            guard call.operations.isInFleet, try call.acceptsPartial() else { return try await handler(call) }
            var caller = call.caller
            let missing = MissingShards()
            (caller.acceptsPartial, caller.missingShards) = (true, missing)
            var response = try await handler(
                RouteCall(call.request, parameter: call.parameter, caller, call.operations, call.counters))
            guard !missing.names.isEmpty else { return response }
            // A gathered answer is an object with at least one member. It is not parsed, because a record's value must
            // keep its bytes.
            let member = Array(#""missing_shards":\#(JSONValue.strings(missing.names).text),"#.utf8)
            guard response.body.first == UInt8(ascii: "{") else {
                throw APIFailure.error(503, "these shards did not answer: \(missing.names.joined(separator: ", "))")
            }
            response.body.insert(contentsOf: member, at: 1)
            // A watch from the position of a partial answer would lack the other shards too.
            response.headers["x-mneme-position"] = nil
            return response
        }
    }
}
