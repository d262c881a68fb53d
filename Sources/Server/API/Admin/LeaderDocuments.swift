import APICodec
import JSON
import Operations

/// The JSON encoding of the `elections` and `leader_state` fields of the node status.
extension LeaderReport.Election {
    var document: JSONValue {
        [
            "at": .string(Timestamp.text(nanoseconds: atNanoseconds)), "leader_id": .number(leaderID),
            "leaderless_ms": .number(leaderlessMilliseconds), "term": .number(term),
        ]
    }
}

extension LeaderReport.State {
    var document: JSONValue {
        [
            "applied_index": .number(appliedIndex), "digest_prefix": .string(hexadecimal(digestPrefix)),
            "heard_ms_ago": .number(heardMillisecondsAgo), "same": isSame.map(JSONValue.bool) ?? .null,
        ]
    }
}
