import Client
import Foundation
import JSON

/// Stories that one client tells about things of its own, so that it knows what has to come of them.
///
/// A story stops after a step of unknown outcome.
extension Worker {
    /// A write, sent until its end is known.
    /// - Parameters:
    ///   - promise: what the answer is held to (`KeptPromiseJudge`); null for a step on the way.
    ///   - shown: makes the noted result of the answer.
    /// - Returns: the body of the answer; nil when the story ends here.
    @discardableResult
    mutating func tell(
        _ function: String, _ request: ClientRequest, _ promise: JSONValue = .null,
        shown: (JSONValue) -> JSONValue = { _ in .null }
    ) async -> JSONValue? {
        let (sender, place) = (self, nextPlace())
        let answer = await perform(function, promise, at: place, shown: shown) { _ in
            await sender.sendUntilKnown(request, from: place).withRefusals
        }
        guard case .ok(let body, _, _) = answer else { return nil }
        return body
    }

    /// A read of what nobody may have taken away. Beside what the body says it has `etag`, the version.
    @discardableResult
    mutating func look(
        _ function: String, _ target: String, _ promise: JSONValue, shown: (JSONValue) -> JSONValue
    ) async -> JSONValue? {
        let answer = await perform(function, promise, shown: shown) {
            let answer = await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
            guard case .ok(let body, let version?, let index) = answer, var fields = body.objectValue else {
                return answer
            }
            fields["etag"] = .integer(Int64(version))
            return .ok(.object(fields), version: version, index: index)
        }
        guard case .ok(let body, _, _) = answer else { return nil }
        return body
    }
}

extension Answer {
    /// What a policy refuses is an answer like any other: `{"refused": "403 …"}`.
    var withRefusals: Answer {
        guard case .failed(let reason) = self, reason.hasPrefix("403 ") || reason.hasPrefix("500 ") else { return self }
        return .ok(["refused": .string(reason)], version: nil, index: nil)
    }
}

/// Times as nodes write them, in whole seconds since 1970.
enum UnixSeconds {
    static var now: Int64 { Int64(Date().timeIntervalSince1970) }

    static func text(_ seconds: Int64) -> String {
        Date(timeIntervalSince1970: TimeInterval(seconds)).formatted(.iso8601)
    }

    /// Null where there is no time.
    static func value(_ time: JSONValue?) -> JSONValue {
        guard let text = time?.stringValue else { return .null }
        // Whole seconds end after 19 characters; nodes write every time in UTC.
        do {
            return .integer(Int64(try Date("\(text.prefix(19))Z", strategy: .iso8601).timeIntervalSince1970))
        } catch {
            return .string("no time: \(text)")
        }
    }
}
