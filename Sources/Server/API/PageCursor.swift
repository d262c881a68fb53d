import APICodec
import JSON
import Operations

/// An opaque pagination cursor that marks where a page ended.
///
/// It holds the sort keys of the last row, as a hex-encoded JSON array. Unlike an offset, it does not skip or repeat
/// rows when writes happen between requests. Cursors come from clients and are always validated.
struct PageCursor: Hashable {
    var keys: [JSONValue]

    /// Parses the `cursor` parameter. Returns nil if it is absent, and `.some(nil)` if it is empty, which requests the
    /// first page.
    static func read(_ parameters: QueryParameters) throws(APIFailure) -> PageCursor?? {
        guard let text = try parameters.text("cursor") else { return nil }
        if text.isEmpty { return .some(nil) }
        if try parameters.text("offset") != nil { throw .badRequest("cursor and offset cannot be combined") }
        guard let bytes = decoded(text) else { throw .badRequest("cursor was not issued by this server") }
        do {
            guard let keys = try JSONValue.parse(bytes).arrayValue, keys.count <= 4 else {
                throw APIFailure.badRequest("")
            }
            return .some(PageCursor(keys: keys))
        } catch {
            throw .badRequest("cursor was not issued by this server")
        }
    }

    var text: String { hexadecimal(JSONValue.array(keys).encoded()) }

    private static func decoded(_ text: String) -> [UInt8]? {
        let digits = Array(text.utf8)
        guard digits.count % 2 == 0, digits.count <= 2_048 else { return nil }
        var bytes: [UInt8] = []
        for index in stride(from: 0, to: digits.count, by: 2) {
            guard let high = ASCII.hexadecimalDigit(digits[index]), let low = ASCII.hexadecimalDigit(digits[index + 1])
            else { return nil }
            bytes.append(high << 4 | low)
        }
        return bytes
    }

    // MARK: Cursors for each list

    init(keys: [JSONValue]) { self.keys = keys }

    init(after memory: Memory, in order: ListOrder) {
        let first: JSONValue = order == .priority ? .integer(Int64(memory.priority)) : .string(order.rawValue)
        keys = [first, .string(order == .expiry ? memory.expiresAt ?? "" : memory.updatedAt), .string(memory.id)]
    }
    init(after row: ArchivedMemory) { keys = [.string(row.archivedAt), .string(row.memory.id)] }
    init(_ position: TimePosition) { keys = [.string(position.time), .string(position.id)] }
    init(after action: PendingAction) { keys = [.integer(action.number)] }

    func memoryPosition() throws(APIFailure) -> ListPosition {
        guard keys.count == 3, let priority = keys[0].integerValue, let updatedAt = keys[1].stringValue,
            let id = keys[2].stringValue
        else { throw .badRequest("cursor belongs to a different list") }
        return ListPosition(priority: priority, updatedAt: updatedAt, id: id)
    }
    func timePosition(in order: ListOrder) throws(APIFailure) -> TimePosition {
        guard keys.first?.stringValue == order.rawValue else { throw .badRequest("cursor belongs to a different list") }
        return try PageCursor(keys: Array(keys.dropFirst())).archivePosition()
    }
    func archivePosition() throws(APIFailure) -> TimePosition {
        guard keys.count == 2, let at = keys[0].stringValue, let id = keys[1].stringValue else {
            throw .badRequest("cursor belongs to a different list")
        }
        return TimePosition(time: at, id: id)
    }
    func pendingPosition() throws(APIFailure) -> Int64 {
        guard keys.count == 1, let number = keys[0].integerValue else {
            throw .badRequest("cursor belongs to a different list")
        }
        return Int64(number)
    }
}
