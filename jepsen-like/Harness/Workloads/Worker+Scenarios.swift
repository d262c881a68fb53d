import Client
import Foundation
import JSON

/// Steps for scenarios in which one client works on its own data, and therefore knows which results to expect.
///
/// A scenario stops after a step with an unknown outcome.
extension Worker {
    /// Sends a write, and retries it until its outcome is known.
    /// - Parameters:
    ///   - promise: The expected result, which `KeptPromiseChecker` checks, or null for a setup step.
    ///   - isConflictRefusal: Whether to record a 409 as a refusal, after which the scenario continues.
    ///   - summarize: Converts the response to the value that is recorded.
    /// - Returns: The response body, or nil if the scenario must stop.
    @discardableResult
    mutating func writeStep(
        _ function: String, _ request: ClientRequest, _ promise: JSONValue = .null, isConflictRefusal: Bool = false,
        summarize: (JSONValue) -> JSONValue = { _ in .null }
    ) async -> JSONValue? {
        let (sender, nodeIndex) = (self, nextNode())
        let result = await perform(function, promise, at: nodeIndex, summarize: summarize) { _ in
            let result = await sender.sendUntilKnown(request, from: nodeIndex)
            if isConflictRefusal, case .mismatch = result { return .ok(["refused": "409"], version: nil, index: nil) }
            return result.withRefusals
        }
        guard case .ok(let body, _, _) = result else { return nil }
        return body
    }

    /// Reads data that only this scenario changes. The row's version is added to the body as `etag`.
    @discardableResult
    mutating func readStep(
        _ function: String, _ target: String, _ promise: JSONValue, summarize: (JSONValue) -> JSONValue
    ) async -> JSONValue? {
        let result = await perform(function, promise, summarize: summarize) {
            let result = await MnemeDatabase.read(ClientRequest(method: "GET", target: target), on: $0)
            guard case .ok(let body, let version?, let index) = result, var fields = body.objectValue else {
                return result
            }
            fields["etag"] = .integer(Int64(version))
            return .ok(.object(fields), version: version, index: index)
        }
        guard case .ok(let body, _, _) = result else { return nil }
        return body
    }
}

extension OperationResult {
    /// Converts a policy refusal to a successful result, `{"refused": "403 …"}`, so that a checker can compare it.
    var withRefusals: OperationResult {
        guard case .failed(let reason) = self, reason.hasPrefix("403 ") || reason.hasPrefix("500 ") else { return self }
        return .ok(["refused": .string(reason)], version: nil, index: nil)
    }
}

/// Converts between the nodes' timestamps and Unix time in whole seconds.
enum UnixSeconds {
    static var now: Int64 { Int64(Date().timeIntervalSince1970) }

    static func text(_ seconds: Int64) -> String {
        Date(timeIntervalSince1970: TimeInterval(seconds)).formatted(.iso8601)
    }

    /// Parses a timestamp, or returns null if there is none.
    static func value(_ time: JSONValue?) -> JSONValue {
        guard let text = time?.stringValue else { return .null }
        // The first 19 characters run up to the whole seconds, and nodes always write UTC.
        do {
            return .integer(Int64(try Date("\(text.prefix(19))Z", strategy: .iso8601).timeIntervalSince1970))
        } catch {
            return .string("no time: \(text)")
        }
    }
}
