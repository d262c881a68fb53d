import Foundation

/// Observes and overrides apply. `record` adds this file to a copy of the state machine, and never to the product.
public enum Probe {
    /// The level checks whose result is replaced, by `File.swift:line`. Only the recorder sets it, between replays.
    nonisolated(unsafe) public static var overrides: [String: Bool] = [:]
    /// The overrides that have changed a result.
    nonisolated(unsafe) public static var used: Set<String> = []
    private static let directory = ProcessInfo.processInfo.environment["CAPTURED_LOGS"]

    static func check(_ result: Bool, file: String, line: Int) -> Bool {
        guard !overrides.isEmpty else { return result }
        let place = "\(file.dropFirst("StateMachine/".count)):\(line)"
        guard overrides[place] == !result else { return result }
        used.insert(place)
        return !result
    }

    /// Appends one of a store's first entries to its file. Large entries are left out, which ends the usable log.
    static func capture(_ entry: LogCommand, store: String) {
        guard let directory, entry.index <= 200, entry.command.count <= 8_192 else { return }
        guard let file = fopen("\(directory)/\(store.hashValue)", "a") else { fatalError("cannot write \(directory)") }
        defer { fclose(file) }
        switch entry.kind {
        case .configuration(let level): fputs("\(entry.index) level \(level)\n", file)
        case .command: fputs("\(entry.index) \(Data(entry.command).base64EncodedString())\n", file)
        }
    }
}
