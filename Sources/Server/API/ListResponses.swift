// Responses that contain lists. Small ones are encoded on the event loop, larger ones on a read thread, and pinned rows
// are streamed in chunks. All three paths produce the same bytes.

import HTTPServer
import JSON
import Operations

/// The elements of one JSON array in a response, either in memory or streamed from a pinned snapshot (a read
/// transaction that stays open between chunks).
enum ListMember: Sendable {
    case loaded(weightBytes: Int, write: @Sendable (inout JSONWriter) -> Void)
    case pinned(send: @Sendable (RouteCall, BodyWriter) async throws -> Void)

    /// Creates a list of rows that have only a few short fields, whose size is estimated.
    init<Row: Sendable>(_ rows: [Row], json: @escaping @Sendable (Row) -> JSONValue) {
        self = .loaded(weightBytes: 512 * rows.count) { writer in for row in rows { writer.value(json(row)) } }
    }

    init<Row>(_ rows: Rows<Row>, write: @escaping @Sendable (inout JSONWriter, Row) -> Void) {
        switch rows {
        case .loaded(let rows):
            self = .loaded(weightBytes: rows.estimatedBytes) { writer in for row in rows { write(&writer, row) } }
        case .pinned(let first):
            self = .pinned { call, body in
                var rest = PinnedRows?.some(first)
                var separator = [UInt8]()
                while let rows = rest {
                    let chunk = try await call.operations.chunk(of: rows, call.caller) { [separator] rows in
                        var writer = JSONWriter(capacity: rows.estimatedBytes)
                        for row in rows { write(&writer, row) }
                        return rows.isEmpty ? [] : separator + writer.bytes
                    }
                    try await body.write(chunk.bytes)
                    rest = chunk.rest
                    separator = [UInt8(ascii: ",")]
                }
            }
        }
    }

    init(_ memories: Rows<Memory>) { self.init(memories) { $0.memory($1) } }
}

extension RouteCall {
    /// The largest response that is encoded on the event loop. Encoding this much takes about as long as a round trip
    /// to another thread.
    private static let inlineBytesMax = 32 << 10

    /// Returns a 200 response whose JSON object contains `fields` and `lists`, sorted by key.
    func response(_ fields: JSONValue, lists: [String: ListMember], at stamp: StateStamp?) async throws -> APIResponse {
        let members = lists.keys.reduce(fields) { $0.adding($1, .null) }.objectValue?.members ?? []
        var weightBytes = 256
        for list in lists.values {
            guard case .loaded(let bytes, _) = list else {
                var response = APIResponse(200, json: [], at: stamp)
                response.stream = { try await self.send(members, lists, to: $0) }
                return response
            }
            weightBytes += bytes
        }
        return try await response(weightBytes: weightBytes, at: stamp) { writer in
            writer.beginObject()
            for member in members {
                writer.key(text: member.key)
                guard case .loaded(_, let write) = lists[member.key] else {
                    writer.value(member.value)
                    continue
                }
                writer.beginArray()
                write(&writer)
                writer.endArray()
            }
            writer.endObject()
        }
    }

    /// Returns a 200 response with the JSON that `write` produces. `weightBytes` is its estimated size.
    func response(
        weightBytes: Int, at stamp: StateStamp?, _ write: @escaping @Sendable (inout JSONWriter) -> Void
    ) async throws -> APIResponse {
        let encode = Self.encoder(weightBytes, write)
        let json =
            weightBytes <= Self.inlineBytesMax ? encode() : try await operations.encodeOnReadThread(caller, encode)
        return APIResponse(200, json: json, at: stamp)
    }

    private static func encoder(
        _ weightBytes: Int, _ write: @escaping @Sendable (inout JSONWriter) -> Void
    ) -> @Sendable () -> [UInt8] {
        {
            var writer = JSONWriter(capacity: weightBytes + weightBytes / 8)
            write(&writer)
            return writer.bytes
        }
    }

    private func send(_ members: [JSONObject.Member], _ lists: [String: ListMember], to body: BodyWriter) async throws {
        var writer = JSONWriter()
        writer.beginObject()
        for member in members {
            writer.key(text: member.key)
            guard let list = lists[member.key] else {
                writer.value(member.value)
                continue
            }
            writer.beginArray()
            try await body.write(writer.takeBytes())
            switch list {
            case .pinned(let send): try await send(self, body)
            case .loaded(let bytes, let write):
                try await body.write(operations.encodeOnReadThread(caller, Self.encoder(bytes, write)))
            }
            writer.endArray()
        }
        writer.endObject()
        try await body.write(writer.bytes)
    }
}

extension Page {
    /// Returns the `count` field, plus the `next` cursor if the client uses cursor pagination.
    func fields(hasCursor: Bool, _ cursor: (Row) -> PageCursor) -> JSONValue {
        let fields: JSONValue = ["count": .count(count)]
        return fields.adding("next", hasCursor ? .nullable(continuation.map { cursor($0).text }) : nil)
    }
}
