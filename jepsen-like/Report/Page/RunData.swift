import HistoryCheckers
import JSON

/// Builds the JSON from which the page draws its charts.
///
/// Times are microseconds on the run's clock. Calls are stored by column, which takes a third of the space, and
/// repeated strings are stored once. Values are strings, because a number could lose digits as a double.
struct RunData {
    let run: RunAnalysis
    let embedded: EmbeddedCalls
    private static let textLengthMax = 240

    func json() -> [UInt8] {
        var writer = JSONWriter(capacity: embedded.numbers.count * 96 + 4096)
        var texts = TextTable()
        writer.beginObject()
        writer.key("from")
        writer.integer(run.beganNanoseconds / 1_000)
        writer.key("to")
        writer.integer(max(run.endedNanoseconds / 1_000, run.beganNanoseconds / 1_000 + 1))
        writer.key("interval")
        writer.integer(embedded.interval)
        strings("kinds", run.faultKinds, to: &writer)
        strings("functions", run.seconds.functions, to: &writer)
        appendCalls(to: &writer, &texts)
        appendFaults(to: &writer)
        appendRoles(to: &writer)
        appendSeconds(to: &writer)
        strings("texts", texts.texts, to: &writer)
        writer.endObject()
        return writer.bytes
    }

    private func appendCalls(to writer: inout JSONWriter, _ texts: inout TextTable) {
        let calls = embedded.numbers.map { run.calls[$0] }
        let functions = Dictionary(uniqueKeysWithValues: zip(run.seconds.functions, run.seconds.functions.indices))
        writer.key("calls")
        writer.beginObject()
        column("process", calls, to: &writer) { $0.process }
        column("function", calls, to: &writer) { functions[$0.function] ?? 0 }
        column("outcome", calls, to: &writer) { $0.outcome.index }
        column("start", calls, to: &writer) { Int($0.invokedNanoseconds / 1_000) }
        // -1 means that the history ended before the call did.
        column("duration", calls, to: &writer) { call in
            call.endedNanoseconds.map { Int($0 / 1_000 - call.invokedNanoseconds / 1_000) } ?? -1
        }
        column("index", calls, to: &writer) { $0.index.map { Int(clamping: $0) } ?? -1 }
        column("node", calls, to: &writer) { texts.index(of: $0.node) }
        column("key", calls, to: &writer) { texts.index(of: $0.key) }
        column("input", calls, to: &writer) { texts.index(of: $0.input.isNull ? nil : $0.input.text) }
        column("output", calls, to: &writer) { texts.index(of: $0.returnedValue?.text) }
        column("error", calls, to: &writer) { texts.index(of: $0.error) }
        writer.endObject()
    }

    private func column(
        _ name: StaticString, _ calls: [Call], to writer: inout JSONWriter, _ value: (Call) -> Int
    ) {
        writer.key(name)
        writer.beginArray()
        for call in calls { writer.integer(value(call)) }
        writer.endArray()
    }

    private func strings(_ name: StaticString, _ texts: [String], to writer: inout JSONWriter) {
        writer.key(name)
        writer.beginArray()
        for text in texts { writer.string(text) }
        writer.endArray()
    }

    private func appendFaults(to writer: inout JSONWriter) {
        let kinds = run.faultKinds
        let faults = run.faults.map { fault -> JSONValue in
            [
                "kind": .integer(Int64(kinds.firstIndex(of: fault.kind) ?? 0)),
                "from": .integer(fault.beganNanoseconds / 1_000),
                "to": .integer((fault.endedNanoseconds ?? run.endedNanoseconds) / 1_000),
                "nodes": .array(fault.nodes.map(JSONValue.string)),
            ]
        }
        writer.key("faults")
        writer.value(.array(faults))
    }

    private func appendRoles(to writer: inout JSONWriter) {
        let roles = run.roles.map { span -> JSONValue in
            [
                "node": .string(span.node), "role": .string(span.role),
                "term": span.term.map { .integer(Int64($0)) } ?? .null,
                "from": .integer(span.beganNanoseconds / 1_000), "to": .integer(span.endedNanoseconds / 1_000),
            ]
        }
        writer.key("roles")
        writer.value(.array(roles))
    }

    private func appendSeconds(to writer: inout JSONWriter) {
        let numbers = { (values: [Int]) in JSONValue.array(values.map { .integer(Int64($0)) }) }
        let durations = { (values: [Int64?]) in
            JSONValue.array(values.map { $0.map { .integer($0 / 1_000) } ?? .null })
        }
        writer.key("seconds")
        writer.value([
            "first": .integer(Int64(run.seconds.firstSecond)),
            "counts": .array(run.seconds.counts.map { .array($0.map(numbers)) }),
            "p50": durations(run.seconds.p50Nanoseconds), "p99": durations(run.seconds.p99Nanoseconds),
        ])
    }

    /// A table that stores each distinct string once.
    private struct TextTable {
        private(set) var texts: [String] = []
        private var indices: [String: Int] = [:]

        /// Returns the index of the string, adding it if needed, or -1 for nil.
        mutating func index(of text: String?) -> Int {
            guard let text else { return -1 }
            let shortened = Format.shortened(text, charactersMax: RunData.textLengthMax)
            if let existing = indices[shortened] { return existing }
            indices[shortened] = texts.count
            texts.append(shortened)
            return texts.count - 1
        }
    }
}

/// The sample of calls that is embedded in the page. Sampling keeps the page of a long run small enough to open.
struct EmbeddedCalls: Sendable {
    /// The run's indices of the embedded calls, sorted. A call's position in this list is its index on the page.
    let numbers: [Int]
    /// Every `interval`-th call is embedded, in addition to those that findings need. 1 means all calls.
    let interval: Int

    /// - Parameters:
    ///   - count: The number of calls in the run.
    ///   - needed: The calls that must be embedded.
    init(count: Int, needed: Set<Int>, countMax: Int = 200_000) {
        let interval = max(1, (count + countMax - 1) / countMax)
        self.interval = interval
        numbers = interval == 1 ? Array(0..<count) : (0..<count).filter { $0 % interval == 0 || needed.contains($0) }
    }

    /// Returns the page index of an embedded call.
    func pageIndex(of call: Int) -> Int {
        interval == 1 ? call : numbers.partitioningIndex { $0 >= call }
    }
}
