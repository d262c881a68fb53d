import Foundation
import HistoryCheckers
import JSON
import Synchronization

/// Records the history of a run, in memory and in a file.
///
/// Each event is timestamped by the run's single clock at the moment that it is appended. The file is flushed about
/// every 100 ms, so that an interrupted run still leaves its history.
public final class Recorder: Sendable {
    private static let flushIntervalNanoseconds: Int64 = 100_000_000

    private struct State {
        var events: [Event] = []
        var unwritten: [UInt8] = []
        var writtenAt: Int64 = 0
        var failure: String?
    }

    let header: JSONObject
    private let begun = ContinuousClock.now
    private let descriptor: Int32
    private let state = Mutex(State())

    /// Creates the history file at `path`, replacing an existing one. The header becomes its first line.
    public init(path: String, header: JSONObject) throws(HarnessError) {
        self.header = header
        descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw HarnessError("cannot create \(path): \(String(cString: strerror(errno)))") }
        state.withLock { $0.unwritten = RunHistory.headerLine(header) }
    }

    deinit { close(descriptor) }

    public var nanoseconds: Int64 {
        let (seconds, attoseconds) = (ContinuousClock.now - begun).components
        return seconds * 1_000_000_000 + attoseconds / 1_000_000_000
    }

    /// Appends an event, replacing its timestamp with the current time.
    public func record(_ event: Event) { record([event]) }

    /// Records an unsolicited event, such as a webhook delivery, as an invocation and a completion at the same instant.
    public func record(arrival event: Event) {
        var begin = event
        begin.kind = .invoke
        begin.value = .null
        record([begin, event])
    }

    private func record(_ events: [Event]) {
        state.withLock { state in
            let now = nanoseconds
            for var event in events {
                event.nanoseconds = now
                state.unwritten += RunHistory.eventLine(event, number: state.events.count)
                state.events.append(event)
            }
            if now - state.writtenAt >= Recorder.flushIntervalNanoseconds { write(&state) }
        }
    }

    /// Records an action or observation of the nemesis.
    public func nemesis(_ function: String, _ value: JSONValue) {
        record(Event(process: Event.nemesis, nanoseconds: 0, kind: .info, function: function, value: value))
    }

    /// Records that a fault is in effect.
    /// - Parameter began: When its first step was taken, in nanoseconds.
    func startFault(_ kind: String, nodes: [String], began: Int64, detail: JSONValue = .null, evidence: JSONValue?) {
        nemesis(kind, Self.fault(kind, "start", nodes, detail, evidence).adding("began", .integer(began)))
    }

    func endFault(_ kind: String, nodes: [String], detail: JSONValue = .null, evidence: JSONValue?) {
        nemesis("end-\(kind)", Self.fault(kind, "stop", nodes, detail, evidence))
    }

    private static func fault(
        _ kind: String, _ phase: String, _ nodes: [String], _ detail: JSONValue, _ evidence: JSONValue?
    ) -> JSONValue {
        [
            "kind": .string(kind), "phase": .string(phase), "nodes": .strings(nodes), "detail": detail,
            "evidence": evidence ?? .null,
        ]
    }

    public var events: [Event] { state.withLock { $0.events } }

    /// Appends the checkers' results and flushes the file.
    public func finish(_ verdicts: JSONValue) throws(HarnessError) {
        let failure = state.withLock { state -> String? in
            state.unwritten += RunHistory.resultsLine(verdicts)
            write(&state)
            return state.failure
        }
        if let failure { throw HarnessError("the history could not be written: \(failure)") }
    }

    private func write(_ state: inout State) {
        state.writtenAt = nanoseconds
        var rest = state.unwritten[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Foundation.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0 {
                if errno == EINTR { continue }
                state.failure = state.failure ?? String(cString: strerror(errno))
                break
            }
            rest = rest.dropFirst(count)
        }
        state.unwritten.removeAll(keepingCapacity: true)
    }
}
