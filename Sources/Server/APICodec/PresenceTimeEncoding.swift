// The JSON encoding of `removal_times` and `revival_times`, Mneme's extensions to the sync routes. They map memory ids
// to the time at which each was deleted or archived, or brought back. A standard that was cleared or set has an id too.
// `version_times` maps each changed memory to a list of times.

import JSON
import Operations

extension [PresenceTime] {
    public var json: JSONValue {
        .object(JSONObject(map { ($0.id, .string(Timestamp.text(nanoseconds: $0.nanoseconds))) }))
    }
}

extension [EarlierVersions] {
    public var json: JSONValue {
        .object(JSONObject(map { ($0.id, .strings($0.times.map { Timestamp.text(nanoseconds: $0) })) }))
    }
}

extension BodyFields {
    /// Parses `version_times`. The result is empty if the field is absent.
    public func earlierVersions() throws(APIFailure) -> [EarlierVersions] {
        guard let value = present("version_times") else { return [] }
        let failure = APIFailure.badRequest("version_times must map ids to lists of RFC 3339 timestamps")
        guard let members = value.objectValue?.members else { throw failure }
        return try members.map { member throws(APIFailure) in
            let times = (member.value.arrayValue ?? []).compactMap { $0.stringValue.flatMap { Timestamp.parse($0) } }
            guard times.count == member.value.arrayValue?.count else { throw failure }
            return EarlierVersions(id: member.key, times: times)
        }
    }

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
