// The JSON encoding of `removal_times` and `revival_times`, Mneme's extensions to the sync routes. They map memory ids
// to the time at which each was deleted or archived, or brought back. A standard that was cleared or set has an id too.

import JSON
import Operations

extension [PresenceTime] {
    public var json: JSONValue {
        .object(JSONObject(map { ($0.id, .string(Timestamp.text(nanoseconds: $0.nanoseconds))) }))
    }
}

extension BodyFields {
    /// Parses an object whose values are times. The result is empty if the field is absent.
    public func presenceTimes(_ key: String) throws(APIFailure) -> [PresenceTime] {
        guard let value = present(key) else { return [] }
        guard let members = value.objectValue?.members else { throw APIFailure.badRequest("\(key) must be an object") }
        return try members.map { member throws(APIFailure) in
            guard let nanoseconds = member.value.stringValue.flatMap({ Timestamp.parse($0) }) else {
                throw APIFailure.badRequest("each value of \(key) must be an RFC 3339 timestamp")
            }
            return PresenceTime(id: member.key, nanoseconds: nanoseconds)
        }
    }
}
