// Answers that hold lists. A small one is encoded on the event loop, a larger one on a reading thread, and one whose
// rows are pinned piece by piece while the client reads. The bytes are the same in all three cases.

import HTTPServer
import JSON
import Operations

/// The elements of one JSON array.
enum ListMember: Sendable {
    case loaded(weightBytes: Int, write: @Sendable (inout JSONWriter) -> Void)
    case pinned(send: @Sendable (RouteCall, BodyWriter) async throws -> Void)

    /// For rows of a few short fields.
    init<Row: Sendable>(_ rows: [Row], json: @escaping @Sendable (Row) -> JSONValue) {
        self = .loaded(weightBytes: 512 * rows.count) { writer in for row in rows { writer.value(json(row)) } }
    }

    init<Row>(_ rows: Rows<Row>, write: @escaping @Sendable (inout JSONWriter, Row) -> Void) {
        switch rows {
        case .loaded(let rows):
            self = .loaded(weightBytes: rows.weightBytes) { writer in for row in rows { write(&writer, row) } }
        case .pinned(let first):
            self = .pinned { call, body in
                var rest = PinnedRows?.some(first)
                var separator = [UInt8]()
                while let rows = rest {
                    let piece = try await call.operations.piece(of: rows, call.caller) { [separator] rows in
                        var writer = JSONWriter(capacity: rows.weightBytes)
                        for row in rows { write(&writer, row) }
                        return rows.isEmpty ? [] : separator + writer.bytes
                    }
                    try await body.write(piece.bytes)
                    (rest, separator) = (piece.rest, [UInt8(ascii: ",")])
                }
            }
        }
    }

    init(_ memories: Rows<Memory>) { self.init(memories) { $0.memory($1) } }
}

extension RouteCall {
    /// Encoding so much takes about as long as the way to another thread and back.
    private static let inlineBytesMax = 32 << 10

    /// Answers 200 with an object of `fields` and `lists`, its keys in order.
    func answer(_ fields: JSONValue, lists: [String: ListMember], at stamp: StateStamp?) async throws -> APIResponse {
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
        return try await answer(weightBytes: weightBytes, at: stamp) { writer in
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

    /// Answers 200 with what `write` makes, which is about `weightBytes`.
    func answer(
        weightBytes: Int, at stamp: StateStamp?, _ write: @escaping @Sendable (inout JSONWriter) -> Void
    ) async throws -> APIResponse {
        let encode = Self.encoder(weightBytes, write)
        let json = weightBytes <= Self.inlineBytesMax ? encode() : try await operations.encodeAside(caller, encode)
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
                try await body.write(operations.encodeAside(caller, Self.encoder(bytes, write)))
            }
            writer.endArray()
        }
        writer.endObject()
        try await body.write(writer.bytes)
    }
}

extension Page {
    /// `count`, and `next` for a client that pages by cursor.
    func fields(hasCursor: Bool, _ cursor: (Row) -> PageCursor) -> JSONValue {
        let fields: JSONValue = ["count": .count(count)]
        return fields.adding("next", hasCursor ? .nullable(continuation.map { cursor($0).text }) : nil)
    }
}
