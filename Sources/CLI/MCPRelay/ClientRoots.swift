import Foundation
import JSON
import MCP
import Projects
import Synchronization

/// Asks an MCP client for its roots, which are the directories that the user has opened.
///
/// The response bypasses the backlog, because the tool call that needs it is ahead of it there.
final class ClientRoots: Sendable {
    private struct State {
        var isOffered = false
        var requests = 0
        /// The time until which calls wait for the response, or nil once it has arrived.
        var deadline: ContinuousClock.Instant?
        var directory: String?
    }

    private static let idPrefix = "mneme-roots-"
    private static let waitMax = Duration.seconds(5)
    /// The result with which the stateless protocol asks a client to repeat its call with the roots.
    static let inputRequest: JSONValue = [
        "inputRequests": ["roots": ["method": "roots/list", "params": [:]]], "resultType": "input_required",
    ]

    private let state = Mutex(State())

    /// Returns the request to send after a message of the client, if the roots are unknown or have changed.
    func request(after message: RPCMessage) -> [UInt8]? {
        state.withLock { state in
            if message.method == "initialize" { state.isOffered = message.offersRoots }
            let isFirst = state.requests == 0 && ["notifications/initialized", "tools/call"].contains(message.method)
            guard state.isOffered, isFirst || message.method == "notifications/roots/list_changed" else { return nil }
            state.requests += 1
            state.deadline = .now + Self.waitMax
            return RPCMessage.encoded(id: .string("\(Self.idPrefix)\(state.requests)"), "roots/list", [:])
        }
    }

    /// Returns whether a line is the response to one of those requests.
    func accept(_ bytes: [UInt8]) -> Bool {
        let response: JSONValue
        // The line is then relayed, and answered with the error.
        do { response = try JSONValue.parse(bytes) } catch { return false }
        guard let id = response["id"]?.stringValue, id.hasPrefix(Self.idPrefix) else { return false }
        let directory = response["result"].flatMap(Self.directory)
        state.withLock { state in
            if id == "\(Self.idPrefix)\(state.requests)" {
                state.directory = directory
                state.deadline = nil
            }
        }
        return true
    }

    /// Waits for an outstanding response, and returns the project's directory if the client has named one.
    func directory() async throws -> String? {
        while let deadline = state.withLock({ $0.deadline }), .now < deadline {
            try await Task.sleep(for: .milliseconds(5))
        }
        return state.withLock { $0.directory }
    }

    /// Returns the first root, or nil if there is none or the working directory is within one.
    static func directory(in result: JSONValue) -> String? {
        let paths = (result["roots"]?.arrayValue ?? []).compactMap { root -> String? in
            guard let uri = root["uri"]?.stringValue, uri.hasPrefix("file://") else { return nil }
            let path = String(uri.trimmingPrefix("file://").drop { $0 != "/" })
            return path.isEmpty ? nil : Checkout.resolved(path.removingPercentEncoding ?? path)
        }.filter { $0 != Checkout.home && $0 != "/" }
        return Checkout.ancestry(of: ".").contains(where: paths.contains) ? nil : paths.first
    }
}
